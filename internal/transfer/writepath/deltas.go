package writepath

// DeltasHeader says that samples are of a tenant with deltas, whose rates are wrong without their start
// timestamps. Its value does not matter.
//
// Answers of remote read have it. Forwarders and imports set it in their writes, which a server stores only as it
// would store deltas by OTLP. It answers 403 if the tenant may have none, and 415 to remote write 1.0. Each of
// its answers repeats the header, so that the sender can tell it from a receiver that ignores it.
const DeltasHeader = "X-Quorate-Deltas"
