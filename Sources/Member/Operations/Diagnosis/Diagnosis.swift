// Diagnosis: finds out what is wrong with a cluster, and says it in words.
//
// `MemberFacts` is what one member says about itself, `ClusterFacts` what somebody learned about all members.
// The checks in the extensions of `ClusterFacts` produce `Symptom`s: a typed `Condition` with its `Remedy`s. Other modules produce them too.
// The `Renderer` has all their texts, for `etcdctl doctor`, the console and the log.
//
// Pure: values in, values out. Whoever asks the members has the sockets and the clock.
