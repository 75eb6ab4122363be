package problems

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALabelSetNearItsLimitIsNamed(t *testing.T) {
	find := func(known bool, series ...int) (what []string) {
		f := finder{Picture: Picture{Knows: func(string) bool { return known }}}
		tenant := Tenant{ID: 3, Name: "shop"}
		for i, n := range series {
			tenant.LabelSets = append(tenant.LabelSets, LabelSet{fmt.Sprintf(`{team="%d"}`, i), n, 100})
		}
		f.labelSets(tenant)
		for _, p := range ForOperators(f.list) {
			what = append(what, p.What)
		}
		return what
	}
	require.ElementsMatch(t, []string{
		`The series {team="1"} of tenant shop are near their limit`, `The series {team="2"} of tenant shop have reached their limit`,
	}, find(false, 89, 90, 100))
	require.Len(t, find(true, 84, 85), 1, "one around 90 % does not come and go")
	require.Contains(t, find(false, 95, 95, 95, 95, 95, 95, 95), "Further label sets of 1 tenant are near their limit")
}
