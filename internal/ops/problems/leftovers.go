package problems

import (
	"fmt"
	"strings"
)

// namedLeftovers is the most settings that a problem names.
const namedLeftovers = 5

// leftovers adds the settings that have left the tenants file, and wait for an operator.
func (f *finder) leftovers() {
	if len(f.Leftovers) == 0 {
		return
	}
	named := strings.Join(f.Leftovers[:min(len(f.Leftovers), namedLeftovers)], "; ")
	if more := len(f.Leftovers) - namedLeftovers; more > 0 {
		named += fmt.Sprintf("; and %d more", more)
	}
	f.add(Problem{
		ID: "settings/leftovers", Level: Attention,
		What:    "The tenants file no longer has " + counted(len(f.Leftovers), "setting that is", "settings that are") + " still in force",
		Effect:  fmt.Sprintf("They apply until you decide. Retentions and filters among them purge nothing, so the disks may fill: %s.", named),
		Todo:    "Removing them may hide samples. Run quorate ctl leftovers remove if that is meant. Otherwise put them back into the file, or run quorate ctl leftovers keep.",
		Command: "quorate ctl leftovers list",
	})
}
