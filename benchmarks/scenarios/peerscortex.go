package main

import (
	"context"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"time"
)

// deployCortex starts three processes with three replicas. Each is a distributor, an ingester and a querier.
func deployCortex(ctx context.Context, l *lab, binary string) (*deployment, error) {
	const nodes = 3
	const httpPort, grpcPort, gossipPort = 0, 1, 2
	d := &deployment{lab: l, reads: &server{http: "http://" + l.address(0, httpPort) + "/prometheus"}}
	for i := range nodes {
		name := "cortex-" + strconv.Itoa(i+1)
		dir := filepath.Join(l.dir, name)
		port := func(n int) string {
			_, port, _ := net.SplitHostPort(l.address(i, n)) // it has a port
			return port
		}
		args := []string{
			"-target=distributor,ingester,querier", "-auth.enabled=false", "-log.level=warn",
			"-server.http-listen-address=127.0.0.1", "-server.http-listen-port=" + port(httpPort),
			"-server.grpc-listen-address=127.0.0.1", "-server.grpc-listen-port=" + port(grpcPort),
			"-ring.store=memberlist", "-memberlist.nodename=" + name, "-memberlist.abort-if-join-fails=false",
			"-memberlist.bind-addr=127.0.0.1", "-memberlist.advertise-addr=127.0.0.1",
			"-memberlist.bind-port=" + port(gossipPort), "-memberlist.advertise-port=" + port(gossipPort),
			"-ingester.lifecycler.ID=" + name, "-ingester.lifecycler.addr=127.0.0.1", "-ingester.tokens-file-path=" + filepath.Join(l.dir, name+".tokens"),
			"-distributor.replication-factor=3", "-distributor.shard-by-all-labels=true",
			"-blocks-storage.backend=filesystem", "-blocks-storage.filesystem.dir=" + filepath.Join(l.dir, "bucket"),
			"-blocks-storage.tsdb.dir=" + filepath.Join(dir, "tsdb"), "-blocks-storage.tsdb.wal-compression-type=snappy",
			"-querier.active-query-tracker-dir=" + filepath.Join(dir, "queries"),
			// The ingesters keep all blocks and answer all queries, so no store-gateway runs at that address.
			"-blocks-storage.tsdb.retention-period=96h", "-querier.query-store-after=72h", "-querier.store-gateway-addresses=" + l.address(nodes, grpcPort),
			// No limit, timeout or pause stands in its way.
			"-distributor.ingestion-rate-limit=1e9", "-distributor.ingestion-burst-size=1000000000", "-ingester.max-series-per-metric=0",
			"-distributor.remote-timeout=1m", "-ingester.min-ready-duration=0s",
		}
		for other := range nodes {
			args = append(args, "-memberlist.join="+l.address(other, gossipPort))
		}
		d.writes = append(d.writes, "http://"+l.address(i, httpPort)+"/api/v1/push")
		if err := d.launch(ctx, name, l.address(i, httpPort), binary, args...); err != nil {
			return nil, err
		}
	}
	if err := d.await(ctx, "/ready", ""); err != nil {
		return nil, err
	}
	// Until a distributor knows all ingesters, it writes fewer replicas.
	return d, d.await(ctx, "/metrics", `cortex_ring_members{name="ingester",state="ACTIVE",zone=""} 3`)
}

// compactCortex has the ingesters write their heads as blocks.
func compactCortex(ctx context.Context, d *deployment, _ time.Time, _ int) (float64, error) {
	for _, s := range d.servers {
		if _, err := s.call(ctx, http.MethodPost, s.http+"/ingester/flush?wait=true", nil); err != nil {
			return 0, err
		}
	}
	return blockBytesPerSample(filepath.Join(d.lab.dir, "cortex-1", "tsdb", "fake")) // the tenant without authentication
}
