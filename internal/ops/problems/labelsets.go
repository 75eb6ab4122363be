package problems

import "fmt"

// LabelSet is a part of a tenant's series that has a limit of its own.
type LabelSet struct {
	Selector          string
	Series, MaxSeries int
}

// labelSetPrefix begins the IDs of label sets near their limit.
const labelSetPrefix = "label-set/"

// labelSets adds a tenant's label sets that are near their limit, or have reached it.
func (f *finder) labelSets(t Tenant) {
	for _, set := range t.LabelSets {
		p := Problem{
			ID: fmt.Sprintf("%s%d/%s", labelSetPrefix, t.ID, set.Selector), Level: Mending, Tenant: t.Name, TenantID: t.ID,
			What:   fmt.Sprintf("The series %s%s are near their limit", set.Selector, ofTenant(t)),
			Effect: fmt.Sprintf("Nobody notices it yet. There are %d active series of %d. Above that, new ones are not stored.", set.Series, set.MaxSeries),
			Todo:   "Raise their max_series in limits_per_label_set if they need more.", Command: "quorate ctl tenants limits " + argumentOf(t),
		}
		if set.Series >= set.MaxSeries {
			p.What = fmt.Sprintf("The series %s%s have reached their limit", set.Selector, ofTenant(t))
			p.Effect = fmt.Sprintf("There are %d, and the limit is %d. Known series go on, but new ones are not stored.", set.Series, set.MaxSeries)
		}
		if f.isNearLimit(p.ID, set.Series, set.MaxSeries) {
			f.add(p)
		}
	}
}
