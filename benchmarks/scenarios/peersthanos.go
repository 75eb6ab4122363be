package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// deployThanos starts three receivers with three replicas, and a querier.
func deployThanos(ctx context.Context, l *lab, binary string) (*deployment, error) {
	const nodes = 3
	const httpPort, grpcPort, writePort, capnpPort = 0, 1, 2, 3
	var ring, stores []string
	for i := range nodes {
		ring = append(ring, fmt.Sprintf(`{"address":%q,"capnproto_address":%q}`, l.address(i, grpcPort), l.address(i, capnpPort)))
		stores = append(stores, "--endpoint="+l.address(i, grpcPort))
	}
	d := &deployment{lab: l, reads: &server{http: "http://" + l.address(nodes, httpPort)}}
	for i := range nodes {
		name := "receive-" + strconv.Itoa(i+1)
		d.writes = append(d.writes, "http://"+l.address(i, writePort)+"/api/v1/receive")
		if err := d.launch(ctx, name, l.address(i, httpPort), binary, "receive",
			"--tsdb.path="+filepath.Join(l.dir, name), "--label=replica="+strconv.Quote(name), "--log.level=warn",
			"--http-address="+l.address(i, httpPort), "--grpc-address="+l.address(i, grpcPort),
			"--remote-write.address="+l.address(i, writePort), "--receive.capnproto-address="+l.address(i, capnpPort),
			"--receive.local-endpoint="+l.address(i, grpcPort), `--receive.hashrings=[{"endpoints":[`+strings.Join(ring, ",")+`]}]`,
			"--receive.hashrings-algorithm=ketama", "--receive.replication-factor=3",
			"--receive.replication-protocol=capnproto", // its manual advises this to save CPU time
			"--receive-forward-timeout=1m",             // a busy machine must not fail requests
		); err != nil {
			return nil, err
		}
	}
	// A querier that finds no receiver looks again only after 5 s.
	if err := d.await(ctx, "/-/ready", ""); err != nil {
		return nil, err
	}
	if err := d.launch(ctx, "query", l.address(nodes, httpPort), binary, append([]string{
		"query", "--http-address=" + l.address(nodes, httpPort), "--grpc-address=" + l.address(nodes, grpcPort), "--log.level=warn",
		"--query.replica-label=replica", "--no-query.partial-response",
		"--deduplication.func=chain", // the default is for pairs of Prometheus servers, and may skip samples
	}, stores...)...); err != nil {
		return nil, err
	}
	return d, d.await(ctx, "/-/ready", "")
}

// compactThanos restarts the processes, because a receiver that stops writes its head as blocks.
func compactThanos(ctx context.Context, d *deployment, _ time.Time, _ int) (float64, error) {
	binary := d.servers[0].command.Path
	for _, s := range d.servers {
		if err := s.stop(); err != nil {
			return 0, err
		}
	}
	again, err := deployThanos(ctx, d.lab, binary)
	if err != nil {
		return 0, err
	}
	*d = *again
	return blockBytesPerSample(filepath.Join(d.lab.dir, "receive-1", "default-tenant"))
}
