package registry

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/internal/tenant/retention"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
)

// followed is a cluster with the policy "long" of a year, and a follower of its tenants file.
type followed struct {
	Follower
	t *testing.T
}

func newFollowed(t *testing.T) *followed {
	t.Helper()
	leader := metatest.NewCluster(t)
	leader.Must(t, clusterstate.ActivateFormat{Format: clusterstate.GraceFormat, Term: 1},
		clusterstate.CreatePolicy{Policy: metatest.Policy("long", func(p *clusterstate.PolicySpec) { p.Retention = 365 * metatest.Day })})
	path := filepath.Join(t.TempDir(), "tenants.yml")
	return &followed{t: t, Follower: Follower{
		Registry: openRegistry(t, leader), Path: func() string { return path }, Leads: func() bool { return true },
		Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	}}
}

// passOnce writes the file, and lets the follower read it once.
func (f *followed) passOnce(content string) (settled bool) {
	f.t.Helper()
	require.NoError(f.t, os.WriteFile(f.Path(), []byte(content), 0o600))
	settled, err := f.pass(f.t.Context())
	require.NoError(f.t, err)
	return settled
}

func (f *followed) write(content string) {
	f.t.Helper()
	if !f.passOnce(content) {
		require.True(f.t, f.passOnce(content))
	}
}

func (f *followed) acme() metasvc.Tenant {
	f.t.Helper()
	t, err := f.Registry.Find(f.t.Context(), "acme")
	require.NoError(f.t, err)
	return t
}

func (f *followed) leftovers() (list []string) {
	for _, l := range f.Registry.Leftovers(Whose{}) {
		list = append(list, l.String())
	}
	return list
}

func (f *followed) long() *metasvc.Policy { return f.Registry.Client.Map().PolicyNamed("long") }

const fileWithEverything = `
limits: {ingestion_rate: 100}
policies: {long: {retention: 7d}}
tenants:
  acme: {policy: long, retention: 3d, retention_filters: ['{env="test"}:1d'], limits: {drop_labels: [pod]}}
`

var everythingLeft = []string{
	"limits: ingestion_rate", "policies.long.retention: 1w", "tenants.acme.policy: long", "tenants.acme.retention: 3d",
	`tenants.acme.retention_filters: {env="test"}:1d`, "tenants.acme.limits: drop_labels",
}

func (f *followed) requireRolledBack() {
	f.t.Helper()
	acme := f.acme()
	require.Empty(f.t, f.leftovers())
	require.Empty(f.t, f.Registry.Client.Map().Cluster.Overrides)
	require.Equal(f.t, 365*metatest.Day, f.long().Retention)
	require.EqualValues(f.t, 1, acme.Placements[len(acme.Placements)-1].Policy)
	require.Zero(f.t, acme.Retention)
	require.Empty(f.t, acme.RetentionFilters)
	require.Empty(f.t, acme.Overrides)
}

func TestSettingsThatLeaveTheFileStayUntilTheyAreRemoved(t *testing.T) {
	f := newFollowed(t)
	f.write(fileWithEverything)
	require.Empty(t, f.leftovers())
	f.write("")
	require.Equal(t, everythingLeft, f.leftovers())
	require.Equal(t, 3*metatest.Day, f.acme().Retention)
	f.write(fileWithEverything)
	require.Empty(t, f.leftovers(), "they are back in the file")
	f.noteWithoutFile(t.Context())
	require.Equal(t, everythingLeft, f.leftovers())
	require.NoError(t, f.Registry.RemoveLeftovers(t.Context(), Whose{}))
	f.requireRolledBack()
	require.NoError(t, f.Registry.AlterPolicy(t.Context(), "long", map[string]string{"retention": "7d"}))
	require.Empty(t, f.leftovers(), "a command has set it this time")
}

func TestAllSettingsLeaveAFileThatStaysDeleted(t *testing.T) {
	f := newFollowed(t)
	f.write(fileWithEverything)
	require.NoError(t, os.Remove(f.Path()))
	for _, want := range [][]string{nil, everythingLeft} {
		_, err := f.pass(t.Context())
		require.ErrorIs(t, err, os.ErrNotExist)
		require.Equal(t, want, f.leftovers())
	}
}

// No command could keep or remove such a leftover, and it would stop all drops.
func TestTheLastNodeForgetsTheLeftoversOfTheDefaultPolicy(t *testing.T) {
	f := newFollowed(t)
	client := f.Registry.Client
	p := client.Map().PolicyNamed(metasvc.DefaultPolicyName)
	left := clusterstate.FileSetting{SettingID: clusterstate.RetentionSetting(p.Retention), Left: true}
	require.NoError(t, client.NoteFileSettings(t.Context(), []clusterstate.FileSettings{{Policy: p.ID, Settings: []clusterstate.FileSetting{left}}}))
	require.Greater(t, client.KeptFor()[p.ID], p.Retention)
	f.write("")
	require.Equal(t, p.Retention, client.KeptFor()[p.ID])
}

func TestKeptLeftoversAreLikeSettingsOfCommands(t *testing.T) {
	f := newFollowed(t)
	f.write(fileWithEverything)
	f.write("")
	require.NoError(t, f.Registry.KeepLeftovers(t.Context(), Whose{Tenant: f.acme().ID}))
	f.write("")
	require.Equal(t, everythingLeft[:2], f.leftovers())
	require.Len(t, f.acme().RetentionFilters, 1)
}

func TestACommandTakesOverOnlyTheLeftoverThatItChanges(t *testing.T) {
	f := newFollowed(t)
	f.write(`tenants: {acme: {retention: 3d, retention_filters: ['a:1d'], limits: {ingestion_rate: 1, drop_labels: [pod]}}}`)
	f.write("tenants: {acme: {}}")
	filters, err := retention.ParseFilters([]string{"a:1d", "b:1y"})
	require.NoError(t, err)
	require.NoError(t, f.Registry.Client.SetRetention(t.Context(), f.acme().ID, new(5*metatest.Day), &filters))
	require.NoError(t, f.Registry.SetLimits(t.Context(), "acme", []limits.Override{{Name: "ingestion_rate", Value: "2"}}, false))
	require.Equal(t, []string{`tenants.acme.retention_filters: {__name__="a"}:1d`, "tenants.acme.limits: drop_labels"}, f.leftovers())

	require.NoError(t, f.Registry.RemoveLeftovers(t.Context(), Whose{}))
	acme := f.acme()
	require.Equal(t, 5*metatest.Day, acme.Retention)
	require.Equal(t, filters[1:], acme.RetentionFilters)
	require.Equal(t, []metasvc.Override{{Name: "ingestion_rate", Value: "2"}}, acme.Overrides)
}

func TestACompleteFileCanBeRolledBack(t *testing.T) {
	f := newFollowed(t)
	f.write("complete: true" + fileWithEverything)
	f.write("complete: true\npolicies: {long: {retention: 5d}}\ntenants: {acme: {retention: 3d}}")
	require.False(t, f.passOnce("complete: true"))
	require.NotZero(t, f.acme().Retention, "the file may be half written")
	f.write("complete: true")
	f.requireRolledBack()
}

func TestACompleteFileShortensNoPolicyThatItLacks(t *testing.T) {
	f := newFollowed(t)
	f.write("complete: yes\npolicies: {long: {retention: 2y}, new: {retention: 5y}}")
	f.write("complete: yes")
	require.Equal(t, []string{"policies.long.retention: 2y", "policies.new.retention: 5y"}, f.leftovers())
}

func TestAPolicysValueFromBeforeTheRecordsCannotBeRemoved(t *testing.T) {
	f := newFollowed(t)
	f.write("policies: {long: {retention: 1y, span: 1d}}")
	f.write("")
	require.Equal(t, []string{"policies.long.retention: 1y"}, f.leftovers(), "its span is the usual one")
	require.ErrorContains(t, f.Registry.RemoveLeftovers(t.Context(), Whose{}), "earlier value is unknown")
	require.Equal(t, 365*metatest.Day, f.long().Retention)
}

func TestOnlyAFileThatMayHideSeriesIsUnconfirmed(t *testing.T) {
	f := newFollowed(t)
	unconfirmed := func() int { acme := f.acme(); return len(acme.UnconfirmedChanges(time.Now().UnixMilli())) }
	f.write(`tenants: {acme: {retention_filters: ['a:2y', 'b:2y']}}`)
	require.Zero(t, unconfirmed())
	f.write(`tenants: {acme: {retention_filters: ['a:2y']}}`)
	require.Equal(t, 1, unconfirmed())
	require.NoError(t, f.Registry.Client.ConfirmRetention(t.Context(), f.acme().ID, 0))
	require.Zero(t, unconfirmed())
}

func TestAChangeThatIsRolledBackNeedsNoConfirmation(t *testing.T) {
	f, now := newFollowed(t), time.Now().UnixMilli()
	unconfirmed := func() int { acme := f.acme(); return len(acme.UnconfirmedChanges(now)) }
	f.write("tenants: {acme: {retention: 3d}}")
	require.Equal(t, 1, unconfirmed())
	f.write("")
	require.Zero(t, unconfirmed(), "the status names the leftover instead")
	require.NoError(t, f.Registry.RemoveLeftovers(t.Context(), Whose{}))
	require.NoError(t, f.Registry.Client.SetTenantRetention(t.Context(), f.acme().ID, metatest.Day))
	require.Zero(t, unconfirmed(), "a command has shortened it")
}
