//go:build !skipslow

package node

import (
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/tenant/registry"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/metasvc"
)

// These are the steps of the model of retentions that edit the tenants file.

// editFile writes the tenants file, and waits until the cluster has applied it. Each version of the file has
// a limit of its own, which shows that the leader has read it.
func (m *retentionModel) editFile(content string) {
	m.edits++
	mark := metasvc.Override{Name: "max_label_names_per_series", Value: fmt.Sprint(100 + m.edits)}
	content = fmt.Sprintf("limits: {%s: %s}\n%s", mark.Name, mark.Value, content)
	require.NoError(m.t, os.WriteFile(m.tenantsFile+".new", []byte(content), 0o600))
	require.NoError(m.t, os.Rename(m.tenantsFile+".new", m.tenantsFile))
	file, err := registry.ReadFile(m.tenantsFile)
	require.NoError(m.t, err)
	tenants := registry.Registry{Client: m.nodes[0].meta.Client}
	testwait.For(m.t, "the file to be applied", func() bool { return !tenants.Awaits(m.t.Context(), tenants.Completed(file)) })
}

// shortenByFile hides all but job a and the last day, and lets the cluster record that the file has done so.
func (m *retentionModel) shortenByFile(head string) {
	rule := modelRule{policy: m.rule.policy, general: 1, short: 1, filters: map[int]int{0: 365, 2: 2}}
	m.editFile(fmt.Sprintf("%s\ntenants: {%s: {retention: 1d, retention_filters: ['%s']}, %s: {retention: 1d}}",
		head, filteredTenant, strings.Join(rule.filterTexts(), "', '"), shortTenant))
	testwait.For(m.t, "the origin to be recorded", func() bool { return len(m.nodes[0].acme(m.t).FromFile) == 3 })
	m.adopt(rule)
	m.check()
}

// rollBack puts the earlier file back. Its owner notices the leftovers only after the grace.
func (m *retentionModel) rollBack() {
	old := m.rule
	old.policy = 16
	m.set(old)
	m.pass(1)
	m.shortenByFile("")
	m.editFile("")
	n := m.nodes[0]
	testwait.For(m.t, "the leftovers", func() bool { return len(registry.Registry{Client: n.meta.Client}.Leftovers(registry.Whose{})) == 4 })
	m.left = true
	m.seal()
	m.pass(graceDays + 3)
	m.awaitNothingDue()
	m.check()
	n.client().Operate(m.t, http.MethodPost, "leftovers/remove", nil)
	m.left = false
	m.adopt(modelRule{policy: old.policy})
	m.check()
	m.set(old)
}

// rollBackCompleteFile puts the earlier file back on the last day of the grace.
func (m *retentionModel) rollBackCompleteFile() {
	old := m.rule
	m.shortenByFile("complete: true")
	m.seal()
	m.pass(graceDays - 1)
	m.awaitNothingDue()
	m.editFile("complete: true")
	m.adopt(modelRule{policy: old.policy})
	m.check()
	m.editFile("")
	m.set(old)
}
