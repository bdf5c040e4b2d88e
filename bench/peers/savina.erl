%% The programs of bench/workloads/savina with plain Erlang processes. savina-native.ts builds and starts it:
%% erl -noshell +P 4000000 -run savina main NAME
%% For each line of input, BUDGET_MS LONG_RUN_MS, it repeats the program as savina-runs.ts says.
%% It then prints the times of the runs and its peak memory as JSON.
-module(savina).
-export([main/1]).

main([Name]) ->
    case io:fread("", "~d ~d") of
        {ok, [Budget, LongRun]} ->
            Times = runs(Name, now_ms() + Budget, LongRun, []),
            io:format("{\"times\":~w,\"megabytes\":~w}~n", [Times, peak()]),
            main([Name]);
        _ -> halt()
    end.

runs(Name, Until, LongRun, Earlier) ->
    {Pid, Ref} = spawn_monitor(fun() -> restart_clock(), run(Name), exit({ok, now_ms() - get(started_at)}) end),
    {ok, Ms} = receive {'DOWN', Ref, _, Pid, Why} -> Why end,
    Times = Earlier ++ [Ms],
    More = Ms < LongRun andalso (Earlier =:= [] orelse now_ms() < Until),
    if More -> runs(Name, Until, LongRun, Times); true -> Times end.
restart_clock() -> put(started_at, now_ms()).
now_ms() -> erlang:monotonic_time(microsecond) / 1000.
peak() ->
    case re:run(os:cmd("cat /proc/" ++ os:getpid() ++ "/status"), "VmHWM:\\s*(\\d+)", [{capture, [1], list}]) of
        {match, [Kb]} -> list_to_integer(Kb) div 1024;
        _ -> 0
    end.
next(Seed) -> (Seed * 1664525 + 12345) band 16#3fffffff.
below(Seed, N) -> (Seed bsr 8) rem N.
times(0, _) -> ok;
times(N, F) -> F(), times(N - 1, F).
sum(0, Sum) -> Sum;
sum(N, Sum) -> receive {part, Value} -> sum(N - 1, Sum + Value) end.

run("ping-pong") ->
    Me = self(),
    Other = spawn(fun() -> returner(0) end),
    spawn(fun() -> server(Other, 40000), Other ! {seen, Me} end),
    40000 = sum(1, 0);
run("thread-ring") ->
    Me = self(),
    Ring = [spawn(fun() -> receive {before, Next} -> link_(Next, Me, 0) end end) || _ <- lists:seq(1, 100)],
    [One ! {before, Next} || {One, Next} <- lists:zip(Ring, tl(Ring) ++ [hd(Ring)])],
    hd(Ring) ! {token, 100000},
    receive done -> ok end,
    [One ! passed || One <- Ring],
    100000 = sum(100, 0);
run("counting") ->
    Me = self(),
    To = spawn(fun() -> counter(0) end),
    spawn(fun() -> times(1000000, fun() -> To ! up end), To ! {count, Me} end),
    1000000 = sum(1, 0);
run("fork-join") ->
    Me = self(),
    Tally = spawn(fun() -> Me ! {part, sum(40000, 0)} end),
    times(40000, fun() -> spawn(fun once/0) ! {work, 37.2, Tally} end),
    40000 = sum(1, 0);
run("fib") ->
    Me = self(),
    spawn(fun() -> fib(Me) end) ! {'of', 25},
    75025 = sum(1, 0);
run("skynet") ->
    Me = self(),
    spawn(fun() -> branch(Me) end) ! {grow, 0, 1000000},
    499999500000 = sum(1, 0);
run("big") ->
    Me = self(),
    All = [spawn(fun() -> receive {meet, Peers} -> ping_one(Id, Id, Peers, 0, 0, Me) end end) || Id <- lists:seq(0, 119)],
    [One ! {meet, list_to_tuple(All)} || One <- All],
    2400000 = sum(120, 0),
    [One ! stop || One <- All];
run("chameneos") ->
    Me = self(),
    spawn(fun() ->
        Mall = self(),
        [spawn(fun() -> creature(Mall, I rem 3, 0) end) || I <- lists:seq(0, 99)],
        Me ! {part, mall(200000, none, 100, 0)} end),
    400000 = sum(1, 0);
run("bank") ->
    Me = self(),
    Accounts = list_to_tuple([spawn(fun() -> account(Me, 0) end) || _ <- lists:seq(1, 1000)]),
    Expected = counters:new(1000, []),
    transfers(50000, 1, Accounts, Expected),
    times(50000, fun() -> receive booked -> ok end end),
    [element(I, Accounts) ! {balance, I} || I <- lists:seq(1, 1000)],
    times(1000, fun() -> receive {balance, I, Has} -> Has = counters:get(Expected, I) end end);
run("dictionary") ->
    Me = self(),
    Entries = spawn(fun() -> dictionary(maps:from_list([{K, K} || K <- lists:seq(0, 524286)])) end),
    Entries ! {read, Me, 0},
    receive {value, 0} -> restart_clock() end,
    [spawn(fun() -> Me ! {part, caller(Entries, Id, 10000, 0)} end) || Id <- lists:seq(0, 19)],
    200000 = sum(20, 0),
    Entries ! stop;
run("n-queens") ->
    Me = self(),
    Workers = [spawn(fun() -> placer(Me) end) || _ <- lists:seq(1, 20)],
    Me ! {work, []},
    14200 = master(list_to_tuple(Workers), 0, 0, 0),
    [One ! stop || One <- Workers].

server(_, 0) -> ok;
server(Other, Left) -> Other ! {ball, self()}, receive back -> server(Other, Left - 1) end.
returner(Seen) -> receive {ball, From} -> From ! back, returner(Seen + 1); {seen, To} -> To ! {part, Seen} end.

link_(Next, Top, Passed) ->
    receive
        {token, 0} -> Top ! done, link_(Next, Top, Passed);
        {token, Left} -> Next ! {token, Left - 1}, link_(Next, Top, Passed + 1);
        passed -> Top ! {part, Passed}
    end.

counter(Count) -> receive up -> counter(Count + 1); {count, To} -> To ! {part, Count} end.

once() -> receive {work, Angle, To} -> S = math:sin(Angle), To ! {part, if S * S > 0 -> 1; true -> 0 end} end.

fib(Parent) ->
    receive
        {'of', N} when N =< 2 -> Parent ! {part, 1};
        {'of', N} ->
            Me = self(),
            spawn(fun() -> fib(Me) end) ! {'of', N - 1},
            spawn(fun() -> fib(Me) end) ! {'of', N - 2},
            Parent ! {part, sum(2, 0)}
    end.

branch(Parent) ->
    receive
        {grow, First, 1} -> Parent ! {part, First};
        {grow, First, Size} ->
            Me = self(),
            [spawn(fun() -> branch(Me) end) ! {grow, First + I * (Size div 10), Size div 10} || I <- lists:seq(0, 9)],
            Parent ! {part, sum(10, 0)}
    end.

ping_one(Id, Seed, Peers, 20000, Right, Top) -> Top ! {part, Right}, peer(Id, Seed, Peers, -1, 20000, Right, Top);
ping_one(Id, Old, Peers, Received, Right, Top) ->
    Seed = next(Old),
    To = below(Seed, 120),
    element(To + 1, Peers) ! {ping, Id},
    peer(Id, Seed, Peers, To, Received, Right, Top).
peer(Id, Seed, Peers, Awaited, Received, Right, Top) ->
    receive
        {ping, From} -> element(From + 1, Peers) ! {pong, Id}, peer(Id, Seed, Peers, Awaited, Received, Right, Top);
        {pong, Awaited} -> ping_one(Id, Seed, Peers, Received + 1, Right + 1, Top);
        {pong, _} -> ping_one(Id, Seed, Peers, Received + 1, Right, Top);
        stop -> ok
    end.

creature(Mall, Color, Meetings) ->
    Mall ! {come, self(), Color},
    receive
        {meet, Other, Its} ->
            New = if Its =:= Color -> Color; true -> 3 - Color - Its end,
            Other ! {change, New},
            creature(Mall, New, Meetings + 1);
        {change, New} -> creature(Mall, New, Meetings + 1);
        fade -> Mall ! {faded, Meetings}
    end.
mall(_, _, 0, Sum) -> Sum;
mall(Left, Waiting, Alive, Sum) ->
    receive
        {come, Who, _} when Left =:= 0 -> Who ! fade, mall(0, Waiting, Alive, Sum);
        {come, Who, _} when Waiting =:= none -> mall(Left, Who, Alive, Sum);
        {come, Who, Color} -> Waiting ! {meet, Who, Color}, mall(Left - 1, none, Alive, Sum);
        {faded, Meetings} -> mall(Left, Waiting, Alive - 1, Sum + Meetings)
    end.

transfers(0, _, _, _) -> ok;
transfers(Left, S0, Accounts, Expected) ->
    S1 = next(S0), S2 = next(S1), S3 = next(S2),
    From = below(S1, 800),
    To = From + max(1, below(S2, 1000 - From)),
    Amount = below(S3, 1000),
    counters:sub(Expected, From + 1, Amount),
    counters:add(Expected, To + 1, Amount),
    element(From + 1, Accounts) ! {pay, element(To + 1, Accounts), Amount},
    transfers(Left - 1, S3, Accounts, Expected).
account(Teller, Balance) ->
    receive
        {pay, To, Amount} ->
            Ref = make_ref(),
            To ! {take, self(), Ref, Amount},
            receive Ref -> Teller ! booked end,
            account(Teller, Balance - Amount);
        {take, From, Ref, Amount} -> From ! Ref, account(Teller, Balance + Amount);
        {balance, I} -> Teller ! {balance, I, Balance}
    end.

dictionary(All) ->
    receive
        {read, From, Key} -> From ! {value, map_get(Key, All)}, dictionary(All);
        {write, From, Key, Value} -> From ! {value, Value}, dictionary(All#{Key := Value});
        stop -> ok
    end.
caller(_, _, 0, Right) -> Right;
caller(Entries, S0, Left, Right) ->
    S1 = next(S0), S2 = next(S1),
    Key = below(S2, 524287),
    Entries ! case below(S1, 100) < 10 of true -> {write, self(), Key, Key + 524287}; false -> {read, self(), Key} end,
    receive {value, Value} -> caller(Entries, S2, Left - 1, if Value rem 524287 =:= Key -> Right + 1; true -> Right end) end.

%% a board has its lowest row first
is_free([], _, _) -> true;
is_free([Queen | Above], Column, Rows) ->
    Apart = Queen - Column,
    Apart =/= 0 andalso Apart =/= Rows andalso Apart =/= -Rows andalso is_free(Above, Column, Rows + 1).
search(_, 12, _, Master) -> Master ! found;
search(_, _, 12, _) -> ok;
search(Board, Row, Column, Master) ->
    is_free(Board, Column, 1) andalso search([Column | Board], Row + 1, 0, Master),
    search(Board, Row, Column + 1, Master).
placer(Master) ->
    receive
        {work, Board} when length(Board) >= 4 -> search(Board, length(Board), 0, Master), Master ! finished, placer(Master);
        {work, Board} ->
            [Master ! {work, [At | Board]} || At <- lists:seq(0, 11), is_free(Board, At, 1)],
            Master ! finished,
            placer(Master);
        stop -> ok
    end.
master(_, Given, Given, Found) when Given > 0 -> Found;
master(Workers, Given, Finished, Found) ->
    receive
        {work, _} = Work -> element(Given rem 20 + 1, Workers) ! Work, master(Workers, Given + 1, Finished, Found);
        found -> master(Workers, Given, Finished, Found + 1);
        finished -> master(Workers, Given, Finished + 1, Found)
    end.
