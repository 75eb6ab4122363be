package main

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/datadir/identity"
	"github.com/quorate/quorate/internal/datadir/salvage"
	"github.com/quorate/quorate/internal/node"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestMain(m *testing.M) { testserver.Main(m) }

// site is a node that an operator works with by commands.
type site struct {
	testserver.Server
	settings config.Config
	clock    *testserver.Clock
	node     *node.Node
}

func newSite(t *testing.T, multiTenancy bool) *site {
	t.Helper()
	s := &site{settings: testserver.Settings(t.TempDir()), clock: new(testserver.Clock)}
	s.settings.NodeName, s.settings.MultiTenancy.Enabled, s.settings.Buckets.Shards = "n1", multiTenancy, 1
	s.start(t)
	return s
}

func (s *site) start(t *testing.T) {
	t.Helper()
	testserver.Admit(t)
	n, err := node.Start(t.Context(), s.settings, node.Options{Now: s.clock.Now, Registry: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	s.node, s.Server = n, testserver.Server{HTTP: n.HTTPAddr(), Admin: n.AdminAddr()}
	s.AwaitReady(t)
}

func tool(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out strings.Builder
	err := run(t.Context(), args, &out, io.Discard, exitInTest)
	return out.String(), err
}

// ctl runs a command that must succeed. After a restart, a recovery must wait for the first heartbeat.
func (s *site) ctl(t *testing.T, args ...string) (out string) {
	t.Helper()
	var err error
	testwait.For(t, "the first heartbeat", func() bool {
		out, err = tool(t, append(append([]string{"ctl"}, args...), "--url="+s.Admin)...)
		return err == nil || !strings.Contains(err.Error(), "no heartbeats yet")
	})
	require.NoError(t, err, out)
	return out
}

func (s *site) take(t *testing.T, args ...string) (string, error) {
	t.Helper()
	if !strings.Contains(strings.Join(args, " "), "--state=") {
		args = append(args, "--state=")
	}
	return tool(t, append([]string{"import", "--url=" + s.HTTP}, args...)...)
}

// awaitStatus waits until the status has a text or not, and returns it.
func (s *site) awaitStatus(t *testing.T, text string, has bool) (status string) {
	t.Helper()
	testwait.Until(t, "the status", func() error {
		if status, _ = tool(t, "ctl", "status", "--url="+s.Admin); status == "" || strings.Contains(status, text) != has {
			return fmt.Errorf("%q in: %s", text, status)
		}
		return nil
	})
	return status
}

// restore replaces the metadata by a dump, as after their loss.
func (s *site) restore(t *testing.T, dump string) {
	t.Helper()
	require.NoError(t, s.node.Close())
	dir := s.settings.DataDir
	id, _, err := identity.Read(dir)
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "raft", fmt.Sprint("0-", id.MetaReplica))))
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "meta")))
	_, err = tool(t, "ctl", "meta", "restore", dump, "--data.dir="+dir, "--cluster="+id.Cluster.String(), "--yes")
	require.NoError(t, err)
	s.start(t)
}

// write writes a sample of a metric whose label names the tenant.
func (s *site) write(t *testing.T, tenant, metric string, at time.Time) {
	t.Helper()
	status, text := s.Write(t, tenant, map[string]string{"__name__": metric, "of": tenant}, prompb.Sample{Timestamp: at.UnixMilli(), Value: 1})
	require.Equal(t, http.StatusNoContent, status, text)
}

// has returns the series of a tenant at a time.
func (s *site) has(t *testing.T, tenant string, at time.Time) string {
	t.Helper()
	return fmt.Sprint(s.Query(t, tenant, `{of!=""}`, at.UnixMilli()))
}

func (s *site) sealedFile(t *testing.T) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(s.settings.DataDir, "sets", "*", "sealed-*"))
	require.NoError(t, err)
	require.Len(t, found, 1)
	return found[0]
}

func TestProtocol37WhatRestoredMetadataDoNotKnowIsReportedAndTakenBack(t *testing.T) {
	t.Parallel()
	s := newSite(t, true)
	dir, dump, now := s.settings.DataDir, filepath.Join(t.TempDir(), "dump"), s.clock.Now()
	known, sealed, open := now.AddDate(0, 0, -2), now.AddDate(0, 0, -3), now.AddDate(0, 0, -4)
	s.write(t, "early", "base", known)
	s.Seal(t, known, nil)
	s.ctl(t, "meta", "dump", dump)
	s.write(t, "early", "overlay", known)
	s.write(t, "early", "sealed", sealed)
	s.write(t, "late", "sealed", sealed)
	s.Seal(t, sealed, nil)
	s.write(t, "early", "open", open)
	s.write(t, "late", "today", now)
	s.restore(t, dump)
	s.write(t, "newcomer", "today", now)

	s.awaitStatus(t, "tenants that the metadata do not know: 2", true)
	status := s.awaitStatus(t, "n1 has samples of 3 sets that the metadata do not know", true)
	require.Contains(t, status, "$ quorate import --unused "+dir+"\n")
	require.Contains(t, status, "$ quorate import --tenant-id=2 --tenant=NAME "+dir+"\n")
	require.Equal(t, "[]", s.has(t, "early", sealed))
	var whole string
	testwait.For(t, "the node's copy of the map to have the last tenant", func() bool {
		whole, _ = s.take(t, "--dry-run", dir)
		return strings.Contains(whole, "name=newcomer")
	})

	_, err := s.take(t, dir)
	require.ErrorContains(t, err, "is a data directory of Quorate")
	sets, err := s.take(t, "--dry-run", filepath.Join(dir, "sets"))
	require.NoError(t, err)
	require.Equal(t, whole, sets)
	out, err := s.take(t, "--unused", dir)
	require.ErrorContains(t, err, "the tenants [2] have no name")
	require.Contains(t, out, "tenant-id=1 name=early goes-to=early series=3")
	require.Regexp(t, `tenant-id=2 name=\(unknown\) goes-to=\(left out\) .* example=\{__name__="sealed", of="late"\}`, out)
	require.Contains(t, out, "repeat those deletions")
	require.Equal(t, "[map[__name__:base of:early] 1 map[__name__:overlay of:early] 1]", s.has(t, "early", known))
	require.Equal(t, "[map[__name__:sealed of:early] 1]", s.has(t, "early", sealed))
	require.Equal(t, "[map[__name__:open of:early] 1]", s.has(t, "early", open))

	_, err = s.take(t, "--tenant=newcomer", "--unused", dir)
	require.ErrorContains(t, err, `no tenant in the files is known as "newcomer"`)
	require.Equal(t, "[]", s.has(t, "newcomer", sealed))
	out, err = s.take(t, "--tenant-id=2", "--tenant=late", dir)
	require.NoError(t, err, out)
	require.Equal(t, "[map[__name__:sealed of:late] 1]", s.has(t, "late", sealed))
	require.Equal(t, "[map[__name__:today of:late] 1]", s.has(t, "late", now))
	require.Equal(t, "[map[__name__:today of:newcomer] 1]", s.has(t, "newcomer", now))

	out = s.ctl(t, "salvage", "discard", "n1", "--yes")
	require.Len(t, regexp.MustCompile("moved to the trash: ").FindAllString(out, -1), 3, out)
	require.Contains(t, out, "no longer reported: tenant 2")
	s.awaitStatus(t, "metadata do not know", false)
	require.Equal(t, "[map[__name__:sealed of:early] 1]", s.has(t, "early", sealed))
}

func TestDaysThatWereSealedAfterTheDumpAreRecoveredAndTakenBack(t *testing.T) {
	t.Parallel()
	s := newSite(t, false)
	dir, dump := s.settings.DataDir, filepath.Join(t.TempDir(), "dump")
	wasSealed, wasOpen := s.clock.Now().AddDate(0, 0, -2), s.clock.Now().AddDate(0, 0, -3)
	s.write(t, "a", "base", wasSealed)
	s.Seal(t, wasSealed, nil)
	base := filepath.Dir(s.sealedFile(t))
	s.write(t, "a", "open", wasOpen)
	s.ctl(t, "meta", "dump", dump)
	s.write(t, "a", "overlay", wasSealed)
	s.Seal(t, wasSealed, nil)
	s.Seal(t, wasOpen, nil)
	testwait.For(t, "the overlay to replace its base", func() bool { _, err := os.Stat(base); return err != nil })
	s.restore(t, dump)

	s.awaitStatus(t, "no whole copy", true)
	status := s.awaitStatus(t, "that the metadata take for open", true)
	sealedSince := regexp.MustCompile(`(?s)take for open.*?\$ quorate ctl recover --set=(\d+)\n`).FindStringSubmatch(status)
	require.NotNil(t, sealedSince, status)
	replaced, _, _ := strings.Cut(filepath.Base(base), "-")
	s.ctl(t, "recover", "--set="+sealedSince[1]+","+replaced, "--yes")
	s.awaitStatus(t, "n1 has set aside its copy", true)

	out, err := s.take(t, "--unused", dir)
	require.NoError(t, err, out)
	require.Equal(t, "[map[__name__:open of:a] 1]", s.has(t, "a", wasOpen))
	require.Equal(t, "[map[__name__:base of:a] 1 map[__name__:overlay of:a] 1]", s.has(t, "a", wasSealed))
	s.ctl(t, "salvage", "discard", "n1", "--yes")
	s.awaitStatus(t, "docs/salvage.md", false)
}

func TestASealedFileIsImportedWithoutMetadata(t *testing.T) {
	t.Parallel()
	from := newSite(t, true)
	at := from.clock.Now().AddDate(0, 0, -3).Truncate(time.Second)
	from.write(t, "a", "deleted", at)
	from.write(t, "b", "m", at)
	name := func(metric string) []prompb.Label { return []prompb.Label{{Name: "__name__", Value: metric}} }
	status, text := from.Send(t, "/api/v1/write", []prompb.TimeSeries{
		{
			Labels: name("f"), Samples: []prompb.Sample{{Timestamp: at.UnixMilli() - 1, Value: 0.1}, {Timestamp: at.UnixMilli(), Value: 0.2}},
			Exemplars: []prompb.Exemplar{{Labels: []prompb.Label{{Name: "trace", Value: "x"}}, Timestamp: at.UnixMilli(), Value: 7}},
		},
		{Labels: name("h"), Histograms: []prompb.Histogram{{
			Timestamp: at.UnixMilli(), Count: &prompb.Histogram_CountInt{CountInt: 3}, Sum: 4.5, ZeroCount: &prompb.Histogram_ZeroCountInt{},
			PositiveSpans: []prompb.BucketSpan{{Length: 2}}, PositiveDeltas: []int64{1, 1},
		}}},
	}, "X-Scope-OrgID", "a")
	require.Equal(t, http.StatusNoContent, status, text)
	from.Seal(t, at, nil)
	status, text = from.RequestAdmin(t, http.MethodPost, "/api/v1/admin/tsdb/delete_series?match[]=deleted", nil, "X-Scope-OrgID", "a")
	require.Equal(t, http.StatusNoContent, status, text)
	dump, file := filepath.Join(t.TempDir(), "dump"), filepath.Join(t.TempDir(), "day")
	from.ctl(t, "meta", "dump", dump)
	require.NoError(t, os.Link(from.sealedFile(t), file))
	all := func(s *site, tenant string) (answers string) {
		for _, path := range []string{fmt.Sprintf(`query?query={__name__=~".%%2B"}[1m]&time=%d`, at.Unix()), "query_exemplars?query=f"} {
			status, text := s.Request(t, http.MethodGet, "/api/v1/"+path, nil, "X-Scope-OrgID", tenant)
			require.Equal(t, http.StatusOK, status, text)
			answers += text
		}
		return answers
	}
	want := all(from, "a")
	require.Regexp(t, `"0.1".*"histograms".*"trace"`, strings.ReplaceAll(want, "\n", ""))

	to := newSite(t, true)
	out, err := to.take(t, "--dry-run", file)
	require.NoError(t, err)
	require.Regexp(t, `tenant-id=1 name=\(unknown\) .* series=3 .*\ntenant-id=2 name=\(unknown\) .* series=1 `, out)
	_, err = to.take(t, file)
	require.ErrorContains(t, err, "the tenants [1 2] have no name")
	_, err = to.take(t, "--tenant-id=1", file)
	require.ErrorContains(t, err, "the server has several tenants")
	_, err = to.take(t, "--tenant-id=9", "--tenant=x", file)
	require.ErrorContains(t, err, "no such tenant")

	// Only the metadata know the deletion. A batch of one sample parts the exemplar from its series.
	_, err = to.take(t, "--tenant-id=1", "--tenant=x", "--match={__name__=~'f|h'}", "--batch-samples=1", file)
	require.NoError(t, err)
	require.Equal(t, want, all(to, "x"))
	_, err = to.take(t, "--metadata="+dump, file)
	require.NoError(t, err)
	require.Equal(t, want, all(to, "a"))
	require.Equal(t, all(from, "b"), all(to, "b"))

	// An import that stops at the second tenant goes on there. One that is complete is forgotten.
	state := "--state=" + filepath.Join(t.TempDir(), "state")
	to.ctl(t, "tenants", "delete", "b", "--yes")
	_, err = to.take(t, "--metadata="+dump, state, "--concurrency=1", file)
	require.ErrorContains(t, err, "404")
	to.ctl(t, "tenants", "recover", "b")
	for _, sent := range []string{"series=1 samples=1 ", "series=3 samples=4 "} {
		out, err = to.take(t, "--metadata="+dump, state, file)
		require.NoError(t, err)
		require.Contains(t, out, sent)
	}

	single := newSite(t, false)
	_, err = single.take(t, "--metadata="+dump, "--tenant-header=X-Other", file)
	require.ErrorContains(t, err, "the server ignores the tenant's header")
	_, err = single.take(t, "--metadata="+dump, single.settings.DataDir)
	require.ErrorContains(t, err, "the dump is of cluster")
	_, err = single.take(t, "--tenant-id=2", file)
	require.NoError(t, err)
	require.Equal(t, all(from, "b"), all(single, ""))

	data, err := os.ReadFile(file)
	require.NoError(t, err)
	cut := filepath.Join(t.TempDir(), "sealed-0.qblock")
	require.NoError(t, os.WriteFile(cut, data[:len(data)-1], 0o600))
	out, err = single.take(t, cut)
	require.ErrorContains(t, err, "could not be read")
	require.Contains(t, out, "unreadable: all of "+cut)

	_, err = single.take(t, "--metadata="+dump, file)
	require.NoError(t, err)
	require.Equal(t, all(from, "b"), all(single, "b"))
	_, err = single.take(t, "--tenant-id=2", file)
	require.ErrorContains(t, err, "the server has several tenants")
}

func TestProtocol37AnImportTakesNoNumberThatWasGivenAgainAndNoOutvotedReplica(t *testing.T) {
	t.Parallel()
	s := newSite(t, true)
	dir, now, older := s.settings.DataDir, s.clock.Now(), filepath.Join(t.TempDir(), "older")
	require.NoError(t, s.node.Close())
	require.NoError(t, os.CopyFS(older, os.DirFS(dir)))
	s.start(t)
	s.write(t, "shop", "sales", now)
	require.NoError(t, s.node.Close())
	require.NoError(t, salvage.AbandonMap(dir))
	replicas, err := salvage.InDataDir(dir)
	require.NoError(t, err)
	written := replicas[slices.IndexFunc(replicas, func(r salvage.Replica) bool { return !r.IsEmpty(t.Context()) })]

	// The cluster goes on from the older disk, and the newer replica and map are kept.
	s.settings.DataDir = older
	entry := filepath.Join(older, salvage.KeptDir, filepath.Base(written.Log))
	require.NoError(t, os.Rename(filepath.Join(dir, salvage.KeptDir), filepath.Dir(entry)))
	require.NoError(t, os.CopyFS(filepath.Join(entry, "raft"), os.DirFS(written.Log)))
	require.NoError(t, os.CopyFS(filepath.Join(entry, "sets"), os.DirFS(written.Blocks)))
	s.start(t)
	s.write(t, "bank", "money", now)
	require.NoError(t, s.node.Close()) // which stores its map
	s.start(t)
	before := s.has(t, "bank", now)

	out, err := s.take(t, "--unused", older)
	require.Error(t, err)
	require.Contains(t, out, `it was "shop" before the metadata went back in time, and is bank now`)
	require.Contains(t, out, "later deletions are not known")
	require.Equal(t, before, s.has(t, "bank", now))

	id := regexp.MustCompile(`tenant-id=\d+`).FindString(out)
	require.NoError(t, os.WriteFile(filepath.Join(entry, "sets", salvage.OutvotedFile), nil, 0o600))
	s.awaitStatus(t, "differed from the majority", true)
	out, _ = s.take(t, "--dry-run", filepath.Join(older, "sets"))
	require.Contains(t, out, entry+" is left out")
	out, err = s.take(t, "--"+id, "--tenant=shop", entry)
	require.NoError(t, err, out)
	require.Contains(t, s.has(t, "shop", now), "sales")
}
