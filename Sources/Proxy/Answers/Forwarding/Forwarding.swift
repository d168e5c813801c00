// Forwarding: a client's request inside a proxy, and its way to a member and back.
//
// `ProxyCall` is the context of a decoded call, and `AnswerSource` is what can answer one. `Forwarder` is the source that is asked last.
// It also streams the requests that no stage needs to decode. *Downstream* are the clients, and *upstream* the members.
