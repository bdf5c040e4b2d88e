// The order of the API reference: what the sections of each page are called, and which names each one has.
//
// `whole` names get a heading, and a table of their members; `rows` share one table, a line each. A type that is not
// exported by itself is given with its file. Every name that an entry point exports is here once:
// test/tools/reference.ts checks that.
export interface Section {
  readonly title: string
  readonly text?: string
  readonly whole?: readonly string[]
  readonly rows?: readonly string[]
  /** Types that get only their names on the page, as another page describes them. */
  readonly listed?: readonly string[]
}
export interface Entry {
  /** What follows `@troupe/` in an import. */
  readonly of: string
  readonly sections: readonly Section[]
}

const actors: Entry = {
  of: 'actors',
  sections: [
    {
      title: 'createSystem',
      whole: ['createSystem', 'SystemOptions', 'NodeOptions', 'AutoNodeOptions', 'BalanceOptions'],
      rows: ['NodeTransport'],
    },
    { title: 'sharedSystem', whole: ['sharedSystem', 'SystemGetter'] },
    {
      title: 'The system',
      whole: [
        'System',
        'CloseOptions',
        'SignalOptions',
        'RemoteCluster',
        'UpgradeOptions',
        'Upgraded',
        'Drained',
        'StopCheck',
        'Decommissioned',
        'ReplicaHealth',
        'ReplicaMoveOptions',
        'ReplicaProgress',
        'Backup',
        'BackupOptions',
        'Member',
        'Health',
      ],
      rows: ['Left', 'Cut', 'NodeState', 'MemberState'],
    },
    {
      title: 'behavior',
      whole: ['behavior', 'Definition', 'HandlerRules', 'MailboxRules', 'Supervision'],
      rows: [
        'OnFault',
        'Behavior',
        'AnyBehavior',
        'BehaviorFor',
        'InitOf',
        'StateOf',
        'HandlersOf',
        'ContextOf',
        'IndexFields',
      ],
    },
    {
      title: 'For callers from outside',
      text: 'What a handler uses so that browsers and other programs can call it, [through a door](actors-http.md#doors-and-gateways).',
      whole: ['takes', 'identity', 'IdentityKind', 'event', 'EventOptions', 'EventKind'],
      rows: [
        'bytes',
        'chunks',
        'Schema',
        'Schemas',
        'Taking',
        'Issue',
        'Validated',
        'Identity',
        'Rule',
        'KeyRule',
        'Knock',
        'Turn',
        'Stop',
        'EventStore',
      ],
    },
    {
      title: 'ctx, in a handler',
      whole: ['Context', 'Log', 'Later', 'Ended'],
      rows: ['StartedContext', 'Self', 'Timer'],
    },
    {
      title: 'Refs',
      whole: ['Ref', 'AskOptions'],
      rows: [
        'RefOf',
        'AnyRef',
        'ActorId',
        'ProtocolOf',
        'Asks',
        'Tells',
        'ReplyOf',
        'checked',
        'SelfCalls',
        'forwarded',
        'Forwarded',
      ],
    },
    {
      title: 'spawn',
      whole: ['SpawnOptions', 'RootSpawnOptions', 'Keyed'],
      rows: ['thread', 'node', 'Place', 'Thread', 'Node', 'Spot', 'SpawnArgs', 'Scope', 'Hosted', 'HandleOf'],
    },
    {
      title: 'resource',
      text: 'The guide is docs/actors/resources.md.',
      whole: ['resource', 'ResourceDefinition', 'Resource'],
      rows: ['ResourceScope'],
    },
    { title: 'pool', whole: ['pool', 'PoolOptions'] },
    { title: 'perNode', whole: ['perNode'], rows: ['PerNode'] },
    { title: 'broadcast', whole: ['broadcast', 'Broadcast'], rows: ['MemberReply'] },
    { title: 'wrapper', whole: ['wrapper', 'api/wrapper.ts#WrapperDefinition', 'Call'] },
    {
      title: 'Goroutines, and functions that block',
      whole: [
        'goroutine',
        'GoContext',
        'Task',
        'GoAllOptions',
        'ProduceOptions',
        'SupervisedOptions',
        'offload',
        'Offload',
        'progress',
        'OffloadOptions',
      ],
      rows: ['Goroutine', 'Start', 'Progress'],
    },
    {
      title: 'Channels and select',
      whole: ['Channel', 'ChannelOptions', 'WaitOptions', 'ValuesOptions', 'select'],
      rows: ['trySelect', 'after', 'settled', 'Sender', 'Receiver', 'Produced', 'Received', 'Case', 'Won'],
    },
    {
      title: 'Values that travel',
      whole: ['codec', 'core/values/sendable.ts#CodecOptions', 'asPlain', 'moved', 'shared'],
      rows: ['Moved'],
    },
    {
      title: 'Balance policies',
      whole: ['balancePolicy', 'BalancePolicyOptions'],
      rows: ['BalancePolicy', 'BalanceView', 'ThreadLoad', 'ActorLoad', 'Talk', 'BalanceMove', 'BalanceMemory'],
    },
    { title: 'Events', whole: ['Events'] },
    {
      title: 'Errors',
      whole: ['TroupeError', 'MoveFailed', 'NotSendable', 'CloseIncomplete', 'CutOff', 'refusal', 'declareRefusals'],
      rows: [
        'Refusal',
        'RefusalKind',
        'Ran',
        'Expired',
        'Aborted',
        'ActorStopped',
        'ActorFault',
        'MailboxFull',
        'UnknownMethod',
        'AskCycle',
        'TurnEnded',
        'TurnExpired',
        'ThreadLost',
        'NodeLost',
        'MoveInDoubt',
        'NodeRefused',
        'SpawnFailed',
        'BehaviorUnavailable',
        'NameTaken',
        'CheckpointFailed',
        'UpgradeFailed',
        'WorkCut',
        'SystemClosed',
        'ChannelClosed',
        'InvalidCall',
      ],
    },
  ],
}

const http: Entry = {
  of: 'actors/http',
  sections: [
    {
      title: 'Doors and gateways',
      text: 'The guide is docs/web/http.md.',
      whole: [
        'door',
        'DoorOptions',
        'gateway',
        'GatewayOptions',
        'CallerInfo',
        'Gateway',
        'Limits',
        'serve',
        'Fetching',
        'Server',
      ],
      rows: [
        'anyone',
        'Allowed',
        'Door',
        'AnyDoor',
        'Problem',
        'SaysNotWhatItTakes',
        'SaysNotWhichKeys',
        'AdmitsOnUndefined',
        'StaysInside',
      ],
    },
  ],
}

const client: Entry = {
  of: 'actors/client',
  sections: [
    {
      title: 'The client of a gateway',
      text: 'Browsers can load this entry point, too.',
      whole: ['client', 'ClientOptions', 'Remote', 'CallOptions', 'FollowOptions'],
      rows: [
        'Client',
        'Remotes',
        'FeedState',
        'CallError',
        'NeedsItsType',
        'Stop',
        'refusal',
        'Refusal',
        'RefusalKind',
        'TroupeError',
        'Ran',
      ],
    },
  ],
}

const react: Entry = {
  of: 'actors/react',
  sections: [
    {
      title: 'React',
      text: 'The guide is docs/web/react.md.',
      whole: ['useLive', 'useEvents', 'FeedResult', 'LiveResult', 'EventsOptions', 'EventsResult'],
    },
  ],
}

const next: Entry = {
  of: 'actors/next',
  sections: [{ title: 'Next.js', text: 'The guide is docs/start/existing-application.md.', whole: ['withTroupe'] }],
}

const nitro: Entry = {
  of: 'actors/nitro',
  sections: [{ title: 'Nuxt', text: 'The guide is docs/start/existing-application.md.', whole: ['troupe'] }],
}

const vite: Entry = {
  of: 'actors/vite',
  sections: [{ title: 'Vite', text: 'The guide is docs/start/existing-application.md.', whole: ['troupe'] }],
}

const ring: Entry = {
  of: 'ring',
  sections: [
    {
      title: 'sharded',
      text: 'The guide is docs/actors/sharding.md.',
      whole: ['sharded', 'ShardOptions', 'groupOf', 'keyOf', 'singleton', 'SingletonOptions', 'copies'],
      rows: ['shardOf', 'shardTable'],
    },
    {
      title: 'available',
      text: 'The guide is docs/cluster/available.md.',
      whole: ['available', 'AvailableOptions', 'stated', 'Stated', 'session', 'Session', 'ownersOf', 'Owners', 'Owner'],
      rows: ['TooFewCopies', 'Behind', 'Merges'],
    },
    {
      title: 'ring',
      text: 'The guide is docs/cluster/ring.md.',
      whole: ['ring', 'RingOptions', 'Ring', 'Plan'],
      rows: [
        'NodeSpec',
        'RingNode',
        'Key',
        'Strategy',
        'HashName',
        'Move',
        'RangeMove',
        'KeyMove',
        'RingError',
        'RingErrorCode',
      ],
    },
  ],
}

const mergeable: Entry = {
  of: 'ring/mergeable',
  sections: [
    {
      title: 'State that merges',
      text: 'The guide is docs/cluster/available.md#state-that-merges.',
      whole: ['mergeable', 'counter', 'register', 'set', 'map', 'text', 'joining', 'broken', 'plain', 'fill', 'clear'],
      rows: [
        'Mergeable',
        'PlainOf',
        'Counter',
        'Register',
        'Items',
        'Item',
        'Entries',
        'Text',
        'Joined',
        'Join',
        'Field',
        'AnyField',
        'CannotMerge',
      ],
    },
  ],
}

const paxos: Entry = {
  of: 'paxos',
  sections: [
    {
      title: 'replicated',
      text: 'The guide is docs/cluster/replicated.md.',
      whole: [
        'replicated',
        'ReplicatedOptions',
        'stale',
        'replicas',
        'Replicas',
        'GroupReport',
        'ReplicaReport',
        'backup',
        'Backup',
        'readReplicated',
        'StoredGroup',
      ],
      rows: ['ReadMode', 'QuorumSizes', 'Stale', 'decisions', 'NoQuorum', 'NotBegun', 'GroupRefused'],
    },
    {
      title: 'Consensus without actors',
      text: 'These names are for hosts of your own. The guide is docs/cluster/paxos.md.',
      whole: ['Replica', 'ReplicaOptions', 'openStore', 'StoreOptions'],
      rows: [
        'ReplicaEvent',
        'ReplicaEffect',
        'ReplicaStatus',
        'RequestId',
        'Call',
        'Outcome',
        'Machine',
        'Snapshot',
        'SessionLimits',
        'StoredSession',
        'Members',
        'quorumsOf',
        'Quorums',
        'Ballot',
        'Vote',
        'Entry',
        'LogMessage',
        'Store',
        'ReplicaDisk',
        'ReplicaHost',
        'Stored',
        'StoreEffect',
        'StoredRecord',
        'emptyStore',
        'stored',
        'Remains',
        'salvaged',
        'StoreError',
        'StoreErrorCode',
        'Decree',
        'DecreeOptions',
        'Effect',
        'AcceptorState',
        'Message',
        'Request',
        'Answer',
        'Decided',
        'PaxosError',
        'PaxosErrorCode',
      ],
    },
  ],
}

const lock: Entry = {
  of: 'lock',
  sections: [
    {
      title: 'Locks',
      text: 'The guide is docs/cluster/lock.md.',
      whole: [
        'mutex',
        'semaphore',
        'readWrite',
        'LockOptions',
        'Mutex',
        'AcquireOptions',
        'PermitOptions',
        'HeldLock',
        'ReadWrite',
        'fenced',
        'guard',
        'Guard',
        'LockServerOptions',
        'LockServer',
        'ServerReport',
      ],
      rows: ['lockServer', 'LockReport', 'Pass', 'Fenced', 'Unfenced', 'LockPlatform', 'Grant', 'AcquireMore'],
    },
    {
      title: 'Errors of locks',
      text: 'All are refusals. `Busy.is(error)` also recognizes one that has crossed threads.',
      rows: [
        'Busy',
        'WaitTimeout',
        'LockLost',
        'LockReentered',
        'LockCycle',
        'LockMismatch',
        'LockTableFull',
        'LockGivenUp',
        'LockRequestInvalid',
        'StaleToken',
        'NoToken',
        'WaitStep',
      ],
    },
    {
      title: 'The lock table without actors',
      text: 'These names are for hosts of your own.',
      rows: [
        'LockTable',
        'TableOptions',
        'Asked',
        'Effect',
        'RefusedBecause',
        'Lock',
        'Request',
        'ALL',
        'TableSnapshot',
        'snapshotOf',
        'tableOf',
        'LockServerState',
      ],
    },
  ],
}

const metrics: Entry = {
  of: 'actors/metrics',
  sections: [
    {
      title: 'Metrics and traces',
      text: 'The guide is docs/operate/metrics.md, and docs/reference/api/metrics.md lists all metrics.',
      whole: [
        'serveMetrics',
        'ServeMetricsOptions',
        'ServedMetrics',
        'prometheus',
        'Prometheus',
        'observe',
        'ObserveOptions',
      ],
      rows: ['tracing', 'Tracing', 'ObservedLocks', 'ObservedGroup'],
    },
  ],
}

const inspection: Entry = {
  of: 'actors/dashboard',
  sections: [
    {
      title: 'Dashboard and inspector',
      text: 'The guide is docs/operate/command.md, and docs/reference/api/inspector.md lists the views and actions.',
      whole: [
        'dashboard',
        'DashboardOptions',
        'Dashboard',
        'inspect',
        'InspectOptions',
        'Inspector',
        'connect',
        'ConnectOptions',
      ],
      rows: [
        'InspectError',
        'InspectErrorCode',
        'runningDashboards',
        'RunningDashboard',
        'markForRecovery',
        'ViewName',
        'ViewQuery',
        'ViewResult',
        'ActionName',
        'ActionInput',
        'ActionResult',
        'Target',
        'LogOptions',
        'LogLine',
      ],
    },
    {
      title: 'Results of views and actions',
      text: 'These are the types of the results in docs/reference/api/inspector.md:',
      listed: `About ActorDetail ActorLabel ActorRow ActorTarget ActorView ActorsView BehaviorRow BehaviorsView
        CanStopView Done GroupRow GroupsView HandlerRow KeyRow KeyTarget KeysView LinkRow Load LockRequestRow
        LockRow LocksView MessageRow MessagesView MoveRow MoveView NodeRow NodesView Problem ProblemKind
        ProblemsView ProfileView ReaderRow ReadersView ReplicaRow ReplicaSafety ReplicasMoved ReplicasView
        ReplicatedKeysView RunDetail RunRow RunView RunsView ShardRow ShardedGroupRow ShardsView StepRow
        StoredGroupRow StoredKey StoredView Subject ThreadRow Traffic Unanswered ValueText View WaitsView`.split(/\s+/),
    },
  ],
}

const testing: Entry = {
  of: 'actors/testing',
  sections: [
    {
      title: 'Tests',
      text: 'The guide is docs/testing/actors.md.',
      whole: [
        'simulate',
        'SimulationOptions',
        'Simulation',
        'simulateNodes',
        'NodesOptions',
        'SimulatedNodes',
        'SimulatedStore',
        'probe',
        'Probe',
        'crashTest',
        'CrashTestOptions',
        'replayRuns',
        'ReplayOptions',
        'ReplayReport',
        'SequentialModel',
      ],
      rows: [
        'TimedSignal',
        'TestOutcome',
        'CrashTestReport',
        'CrashTestFailed',
        'StuckRun',
        'Sent',
        'stub',
        'Answers',
        'stubResource',
        'assertDeterministic',
        'CallOf',
        'NotAlike',
        'checkHost',
        'HostCheckOptions',
        'Disturbances',
        'SimulationFailed',
        'NotSimulated',
        'judge',
        'assertLinearizable',
        'JudgeOptions',
        'Judgement',
        'Unexplained',
        'NotLinearizable',
        'Operation',
        'register',
        'RegisterOptions',
        'fencedMutex',
        'fencedPermits',
        'LockState',
        'readHistory',
        'writeHistory',
        'HistoryError',
        'HistoryErrorCode',
      ],
    },
  ],
}

const overNats: Entry = {
  of: 'actors/nats',
  sections: [
    {
      title: 'Nodes over NATS',
      text: 'The guide is docs/cluster/nats.md.',
      whole: ['nats', 'NatsOptions'],
    },
    {
      title: 'Other clusters',
      text: 'The guide is docs/cluster/nats.md#call-another-cluster-or-region.',
      whole: ['expose', 'Exposed'],
    },
    {
      title: 'Durable events',
      text: 'The guide is docs/durable/events.md.',
      whole: ['jetstream', 'reader', 'ReaderOptions', 'unhandled', 'UnhandledEvent'],
      rows: ['ReadBy', 'CannotRead'],
    },
  ],
}

const persistence: Entry = {
  of: 'actors/persistent',
  sections: [
    {
      title: 'Persistent actors',
      text: 'The guides are docs/durable/persistence.md and docs/durable/reminders.md.',
      whole: [
        'persistent',
        'rows',
        'Rows',
        'RowRange',
        'remind',
        'Reminder',
        'keysOf',
        'KeysOptions',
        'StoredKey',
        'findKeys',
        'countKeys',
        'FindOptions',
        'Where',
        'FoundKeys',
        'Incomplete',
      ],
      rows: ['forget', 'fencingToken', 'RowId', 'When', 'ReminderOptions'],
    },
    {
      title: 'Transactions',
      text: 'The guide is docs/durable/transactions.md.',
      whole: ['transaction'],
    },
    {
      title: 'Importing actors',
      text: 'The guide is docs/durable/changing-state.md#import-actors.',
      whole: ['importActors', 'ImportOptions', 'Imported', 'StoredActor', 'StoredTimer'],
    },
    {
      title: 'Workflows',
      text: 'The guide is docs/durable/workflows.md.',
      whole: [
        ...['workflow', 'WorkflowDefinition', 'WorkflowContext', 'RunMethods', 'Step', 'StepOptions', 'Limit'],
        ...['StartOptions', 'ChildOptions', 'RunInfo', 'TimelineOptions', 'TimelineEntry'],
        ...['retryRuns', 'deleteRuns', 'ChangedRuns', 'RunFields'],
        ...['queueOf', 'Queue', 'QueueStatus', 'RetryAfter', 'RetryAfterOptions'],
      ],
      rows: [
        ...[
          'Cancelled',
          'ChildCancelled',
          'StepFailed',
          'Workflow',
          'Startable',
          'UndoStep',
          'ReceiveOptions',
          'Received',
          'RunStatus',
        ],
        ...['RunKey', 'OpenStep', 'StepKind', 'StepStatus', 'FailedAttempt'],
      ],
    },
    {
      title: 'Stores',
      text: 'The guide is docs/operate/stores.md.',
      whole: ['sqlite', 'postgres', 'PostgresOptions', 'StoreHealth'],
      rows: [
        'StoreDescription',
        'SqliteDescription',
        'PostgresDescription',
        'postgresSchema',
        'backupStore',
        'copyStore',
        'CopyResult',
      ],
    },
  ],
}

const hosting: Entry = {
  of: 'actors/hosting',
  sections: [
    {
      title: 'Hosts with one actor for each key',
      text: 'The guide is docs/actors/extending.md#write-a-host.',
      whole: ['keyedHost', 'KeyedHost'],
    },
    {
      title: 'Other hosts',
      text: 'A host that is made of these parts must handle moves and losses itself. Test it with `checkHost`.',
      whole: ['hosted', 'hostedAs', 'composed', 'keyed'],
      rows: [
        'Opener',
        'HostOptions',
        'Hosted',
        'HandleOf',
        'Keyed',
        'isHosted',
        'openHosted',
        'announceGroup',
        'withKey',
        'rulesOf',
        'namesIn',
        'BehaviorNames',
        'behaviorNamed',
        'findOrSpawn',
        'isGone',
        'sites',
        'Site',
        'environmentOf',
        'Surroundings',
        'detached',
        'Sends',
      ],
    },
    {
      title: 'Proxies and routers',
      whole: ['Router', 'readCall', 'RoutedCall'],
      rows: [
        'writeCall',
        'handlerOf',
        'HOST_KEY',
        'direct',
        'slotOf',
        'registerRouter',
        'remainingTime',
        'intake',
        'deadLetter',
        'CENSUS',
        'CensusQuestion',
      ],
    },
    {
      title: 'Traits',
      whole: ['declareTraits', 'HostTraits'],
    },
    {
      title: 'Calls that run once',
      whole: ['decideRepeat', 'CallKey', 'KeyHistory'],
      rows: ['RepeatDecision', 'ONCE', 'RecentKeys', 'StoredRecentKeys', 'tellOnce', 'NumberedTell', 'TELL_BATCH'],
    },
    {
      title: 'The dashboard',
      whole: ['Inspection'],
      rows: [
        'InspectedActor',
        'InspectedReplica',
        'InspectedShardTable',
        'InspectedCopies',
        'InspectedLocks',
        'InspectedReader',
      ],
    },
    {
      title: 'Hosts that keep data',
      rows: [
        'pinToNode',
        'keyCheckpoints',
        'RecordedActor',
        'Call',
        'Sealed',
        'Moment',
        'Outcome',
        'Answered',
        'Wanted',
        'openStore',
        'Store',
        'StoreOptions',
        'StoreKind',
        'LogRemains',
        'StoreError',
        'StoreErrorCode',
        'StoredActor',
        'StoredTimer',
        'backsUpWith',
        'writeBackup',
      ],
    },
  ],
}

export const entries: readonly Entry[] = [
  actors,
  persistence,
  overNats,
  http,
  client,
  react,
  next,
  nitro,
  vite,
  metrics,
  inspection,
  testing,
  hosting,
  ring,
  mergeable,
  paxos,
  lock,
]
