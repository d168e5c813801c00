// V3Support: what the v3 commands of `etcdctl` share.
//
// `Invocation+Calls` sends requests, and `Pages/` reads large ranges in parts. `Printers/` has one function for each kind of reply, with
// all of its formats. This module defines no commands.
