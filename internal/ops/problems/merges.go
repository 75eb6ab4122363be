package problems

import "fmt"

const (
	mergePrefix = "merge/"
	mergeEffect = "Their samples alternate in one series, so rates and sums over it are wrong. Of samples with equal times, only the first is stored."
	mergeTodo   = "Change drop_labels or metric_relabel_configs so that a label that tells these series apart stays, or drop the whole metric."
)

// merges adds a tenant whose rules for labels make one series of several.
func (f *finder) merges(t Tenant) {
	if t.Merge != "" {
		f.add(Problem{
			ID: fmt.Sprintf("%s%d", mergePrefix, t.ID), Level: Attention, Tenant: t.Name, TenantID: t.ID,
			What: "The label rules" + ofTenant(t) + " merge different series", Effect: mergeEffect + " For example, " + t.Merge + ".",
			Todo: mergeTodo, Command: "quorate ctl tenants limits " + argumentOf(t),
		})
	}
}
