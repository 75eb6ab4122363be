package node

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	commonconfig "github.com/prometheus/common/config"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	upstream "github.com/prometheus/prometheus/storage/remote"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate/internal/testing/testserver"
)

// remoteReads are the ways to ask for a remote read.
var remoteReads = []remoteRead{
	{prompb.ReadRequest_SAMPLES, ""},
	{prompb.ReadRequest_STREAMED_XOR_CHUNKS, ""},
	{prompb.ReadRequest_STREAMED_XOR_CHUNKS, "?chunks=any"},
	{prompb.ReadRequest_STREAMED_XOR_CHUNKS, "?chunks=none"},
}

type remoteRead struct {
	response   prompb.ReadRequest_ResponseType
	parameters string
}

// of reads with Prometheus' own client. It returns each series with its float samples.
func (r remoteRead) of(t *testing.T, n *Node, tenant string, hints storage.SelectHints, matchers ...*labels.Matcher) (series []string) {
	t.Helper()
	address, err := url.Parse("http://" + n.HTTPAddr() + "/api/v1/read" + r.parameters)
	if err != nil {
		t.Fatal(err)
	}
	client, err := upstream.NewReadClient("test", &upstream.ClientConfig{
		URL: &commonconfig.URL{URL: address}, Timeout: model.Duration(time.Minute), ChunkedReadLimit: 1 << 20,
		Headers: map[string]string{"X-Scope-OrgID": tenant}, AcceptedResponseTypes: []prompb.ReadRequest_ResponseType{r.response},
	})
	if err != nil {
		t.Fatal(err)
	}
	query, err := upstream.ToQuery(hints.Start, hints.End, matchers, &hints)
	if err != nil {
		t.Fatal(err)
	}
	set, err := client.Read(t.Context(), query, true)
	if err != nil {
		t.Fatal(err)
	}
	for set.Next() {
		text := set.At().Labels().String()
		for samples := set.At().Iterator(nil); samples.Next() == chunkenc.ValFloat; {
			at, value := samples.At()
			text += fmt.Sprintf(" %v@%d", value, at)
		}
		series = append(series, text)
	}
	if set.Err() != nil {
		t.Fatal(set.Err())
	}
	return series
}

// A Prometheus with remote_read sends this hint when it is asked for /api/v1/series.
func TestARemoteReadForAListHasEverySeriesOfItsTime(t *testing.T) {
	t.Parallel()
	n := startNode(t, testserver.Settings(t.TempDir()))
	now := testserver.Now().UnixMilli()
	for job, at := range map[string]int64{"a": now, "b": now, "ended": now - 2000} {
		if status, text := n.client().Write(t, "", map[string]string{"__name__": "m", "job": job}, prompb.Sample{Timestamp: at, Value: 1}); status != http.StatusNoContent {
			t.Fatalf("%d %s", status, text)
		}
	}
	for _, read := range remoteReads {
		got := read.of(t, n, "anonymous", storage.SelectHints{Start: now - 1000, End: now, Func: "series"}, labels.MustNewMatcher(labels.MatchEqual, "__name__", "m"))
		if want := []string{`{__name__="m", job="a"}`, `{__name__="m", job="b"}`}; !slices.Equal(got, want) {
			t.Errorf("%v lists %q, want %q", read, got, want)
		}
	}
}
