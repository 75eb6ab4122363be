// Package interchange transfers samples between Prometheus TSDB blocks and a running
// server. It also imports OpenMetrics files and the samples of other servers. It uses only the public HTTP API, like any client: remote write 2.0 to write
// to the server, and streamed remote read to read from it.
//
// # Import
//
// Blocks are read one at a time in order of time. Each block is read in slices of a UTC
// day, and each slice series by series in the order of labels. So a request has many
// samples of few series, and the server has only one or two buckets open at a time,
// however many days the block covers. Each sample is sent unchanged: the bits of a
// float, a histogram's buckets and counter reset hint, the start timestamp. Blocks have
// neither exemplars nor metadata, so none are sent. The head (WAL and memory-mapped
// chunks) is not a block and is not read.
//
// Several requests are in flight at the same time, but never two for the same series: a
// request that continues a series of the previous one waits for it. So no sample
// overtakes an older one of its series.
//
// An interrupted import can be resumed. For each block, the state file records the
// slice and the series up to which everything was acknowledged. The series is recorded
// by its offset in the block's index, which is exact and allows direct access. A block
// never changes under its ULID. Samples that were sent but not recorded are sent again.
// That is harmless, because the server accepts equal samples.
//
// A server that is imported is read by remote read, in blocks of two hours that exist only
// for the import. Their series may change between two runs, so an interrupted block is read
// again from its beginning. An OpenMetrics file is divided into days, of which one at a time
// becomes a temporary block. The IDs of both kinds follow from their origin and time, so a
// later run finds them in the state file.
//
// Quorate's own files are read by internal/datadir/salvage. Each sealed file or open replica is a block
// with several tenants, and has exemplars and metadata too. storedplan.go decides whose samples
// go to which tenant.
//
// replace.go describes the order of deleting and writing in a replacing import,
// deleter.go how few selectors distinguish the series of a block from others.
//
// # Export
//
// Each window of time becomes one block. The server streams the window's series in the
// order of labels. They are first spooled to a file, because a block's index starts
// with all symbols. Then Prometheus' own compactor writes the block, fsyncs it and
// renames it into place. The memory needed is that of the symbols, eight bytes per
// series, and the chunks of one series.
//
// # Invariants
//
//  1. Import never writes below the paths that it reads.
//  2. A position is recorded as done only after every request up to it got a 2xx or, if
//     errors are skipped, a counted 400.
//  3. A directory with a block's name in the output of an export is complete, because
//     it got its name by a rename. Files with other names there belong to the export.
//  4. There is one retry loop, retrier.do, for both directions.
package interchange
