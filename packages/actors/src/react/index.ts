// @troupe/actors/react: hooks for live answers and events. docs/react.md is the guide.
export {}
