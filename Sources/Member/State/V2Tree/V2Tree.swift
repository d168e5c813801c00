// V2Tree: the tree of the v2 API, with its events, watches, errors, users and roles.
//
// It is pure, and knows nothing of the v3 keys. `StateMachine` applies entries to it, and keeps the cluster's members in it.
