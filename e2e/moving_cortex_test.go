//go:build moving

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// Three ingesters of the real Cortex have each shipped two days of two tenants, and its compactor
// has merged one tenant's blocks. One command moves both tenants, although it is killed twice.
func TestABucketOfCortexMoves(t *testing.T) {
	start, days := historyStart(), stretch{45 * oneDay, 47 * oneDay}
	solo, east, _ := scrapedClusters()
	east.scrapers = east.scrapers[:1]
	tenants := []scrapedCluster{solo, east} // each is named after its cluster

	cortex := realCortex{binary: buildPeer(t, "cortex"), minio: startMinio(t)}
	cortex.ingest(t, start, tenants, days)
	cortex.compact(t, solo.name)
	neededBytes := cortex.checkBucket(t, solo.name)
	reference := cortex.startQuerier(t)

	s := startServer(t, "buckets: {retention: 100d}\nmulti_tenancy: {enabled: true}\n")
	source := startReadOnlyBucket(t, cortex.minio)
	importKilled(t, s, cortexYAML(source.address), []killPoint{{east.name, start.Add(days.from + 12*time.Hour)}, {solo.name, start.Add(days.to - 12*time.Hour)}})
	source.checkDownloads(t, neededBytes)

	for _, c := range tenants {
		t.Run("samples of "+c.name, func(t *testing.T) { checkHistory(t, s.url(""), c.name, start, c, days) })
		group := queryGroup{tenant: c.name, clusters: c.name, over: days, step: 277 * time.Second, queries: exactQueries()}
		t.Run("queries of "+c.name, func(t *testing.T) { group.compare(t, reference, s.url(""), start) })
	}
}

// realCortex runs the components of Cortex on a bucket in MinIO.
type realCortex struct{ binary, minio string }

// cortexYAML is the configuration file of all components, which the importer reads too.
func cortexYAML(endpoint string) string {
	return fmt.Sprintf(`server: {http_listen_address: 127.0.0.1, grpc_listen_address: 127.0.0.1, log_level: warn}
distributor: {shard_by_all_labels: true}
limits: {ingestion_rate: 1e9, ingestion_burst_size: 1000000000, enable_native_histograms: true}
blocks_storage:
  backend: s3
  s3: {bucket_name: metrics, endpoint: '%s', region: us-east-1, insecure: true, access_key_id: %s, secret_access_key: %s}
  tsdb: {dir: tsdb}
  bucket_store: {sync_dir: sync}
`, endpoint, minioUser, minioPassword)
}

// cortexProcess is a process of Cortex with its addresses.
type cortexProcess struct {
	*process
	url string
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address) // it has a port
	return port
}

func (r realCortex) start(t *testing.T, target, grpc string, args ...string) cortexProcess {
	t.Helper()
	dir, address := t.TempDir(), testport.FreeAddress(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cortex.yml"), []byte(cortexYAML(r.minio)), 0o600))
	return cortexProcess{url: "http://" + address, process: startProcess(t, "cortex", dir, r.binary, append([]string{
		"-config.file=cortex.yml", "-target=" + target, "-server.http-listen-port=" + portOf(address), "-server.grpc-listen-port=" + portOf(grpc),
	}, args...)...)}
}

// awaitMetric waits until the process' metrics contain a text.
func (p cortexProcess) awaitMetric(t *testing.T, text string) {
	t.Helper()
	p.waitReady(t, p.url+"/ready")
	testwait.Until(t, text, every(200*time.Millisecond, func() error {
		if _, metrics := get(t, p.url, "/metrics", nil); !strings.Contains(string(metrics), text) {
			return errNoMetric
		}
		return nil
	}))
}

// ingest sends the samples to three ingesters with three replicas, and has each ship its blocks.
func (r realCortex) ingest(t *testing.T, start time.Time, tenants []scrapedCluster, days stretch) {
	t.Helper()
	gossip := []string{testport.FreeAddress(t), testport.FreeAddress(t), testport.FreeAddress(t)}
	var nodes []cortexProcess
	for i, address := range gossip {
		name := fmt.Sprint("ingester-", i)
		nodes = append(nodes, r.start(t, "distributor,ingester", testport.FreeAddress(t),
			"-ring.store=memberlist", "-memberlist.nodename="+name, "-memberlist.abort-if-join-fails=false",
			"-memberlist.bind-addr=127.0.0.1", "-memberlist.advertise-addr=127.0.0.1",
			"-memberlist.bind-port="+portOf(address), "-memberlist.advertise-port="+portOf(address),
			"-memberlist.join="+gossip[0], "-memberlist.join="+gossip[1], "-memberlist.join="+gossip[2],
			"-ingester.lifecycler.ID="+name, "-ingester.lifecycler.addr=127.0.0.1", "-ingester.min-ready-duration=0s",
			"-distributor.replication-factor=3", "-distributor.remote-timeout=1m"))
	}
	for _, p := range nodes {
		p.awaitMetric(t, `cortex_ring_members{name="ingester",state="ACTIVE",zone=""} 3`)
	}
	// An ingester rejects samples that are an hour older than its newest.
	const slice = 30 * time.Minute
	for from := days.from; from < days.to; from += slice {
		for _, c := range tenants {
			if series := remoteSeries(start, c, stretch{from, from + slice}); len(series) > 0 {
				status, text := sendAs(t.Context(), http.MethodPost, nodes[0].url+"/api/v1/push", c.name, write1(t, series...))
				require.Equal(t, http.StatusOK, status, text)
			}
		}
	}
	for _, p := range nodes {
		status, text := sendAs(t.Context(), http.MethodPost, p.url+"/ingester/flush?wait=true", "", nil)
		require.Equal(t, http.StatusNoContent, status, text)
	}
	for _, p := range nodes {
		p.kill(t)
	}
}

// remoteSeries returns what the first server of a cluster sends by remote write.
func remoteSeries(start time.Time, c scrapedCluster, within stretch) (all []prompb.TimeSeries) {
	for _, series := range c.series {
		sent := prompb.TimeSeries{Labels: prompb.FromLabels(labels.NewBuilder(series.labels).Set("cluster", c.name).Labels(), nil)}
		for sample := range c.scrapers[0].samples(series.target, within) {
			ms := start.Add(sample.at).UnixMilli()
			if v, h := series.valueOf(sample); h != nil {
				sent.Histograms = append(sent.Histograms, prompb.FromIntHistogram(ms, h))
			} else {
				sent.Samples = append(sent.Samples, prompb.Sample{Timestamp: ms, Value: v})
			}
		}
		if len(sent.Samples)+len(sent.Histograms) > 0 {
			all = append(all, sent)
		}
	}
	return all
}

// compact merges the blocks of one tenant. Their sources stay in the bucket, marked for deletion.
func (r realCortex) compact(t *testing.T, tenant string) {
	t.Helper()
	p := r.start(t, "compactor", testport.FreeAddress(t), "-compactor.enabled-tenants="+tenant, "-compactor.compaction-interval=10s", "-compactor.ring.store=inmemory")
	p.awaitMetric(t, "cortex_compactor_runs_completed_total 1")
	p.kill(t)
}

// checkBucket checks that only one tenant is compacted, and returns the size of the blocks without a mark.
func (r realCortex) checkBucket(t *testing.T, compacted string) (neededBytes int64) {
	t.Helper()
	var merged, marked, shipped int
	for _, b := range storedBlocks(t, r.minio) {
		switch {
		case b.marked:
			marked++
			continue
		case b.Compaction.Level > 1:
			require.Equal(t, compacted, b.Thanos.Labels["__org_id__"])
			merged++
		default:
			shipped++
		}
		neededBytes += b.bytes
	}
	t.Logf("the bucket has %d compacted blocks, %d that are marked for deletion, and %d of ingesters", merged, marked, shipped)
	require.Positive(t, min(merged, marked, shipped))
	return neededBytes
}

// startQuerier starts a querier that reads only the bucket, and returns the URL of its API.
func (r realCortex) startQuerier(t *testing.T) string {
	t.Helper()
	grpc := testport.FreeAddress(t)
	p := r.start(t, "querier,store-gateway", grpc, "-ring.store=inmemory", "-store-gateway.sharding-ring.store=inmemory",
		"-querier.store-gateway-addresses="+grpc, "-querier.query-ingesters-within=1h", "-blocks-storage.bucket-store.bucket-index.enabled=false")
	p.waitReady(t, p.url+"/ready")
	return p.url + "/prometheus"
}
