// Mirroring: runs the pure `Mirror` and `V2Mirror` against the members, and answers reads from their copies.
//
// `MirroredKV` is the source of answers, and uses the services of a member. All keys here are absolute.
