package problems

import (
	"fmt"
	"strings"
)

// namedLeftovers is the most settings that a problem names.
const namedLeftovers = 5

// leftovers adds the settings that have left the tenants file.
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
		What:   "The tenants file no longer has " + counted(len(f.Leftovers), "setting that is", "settings that are") + " still in force",
		Effect: fmt.Sprintf("Limits among them still apply. Retentions and filters still hide samples, but purge nothing, so the disks may fill: %s.", named),
		Todo: "Run quorate ctl leftovers remove to complete the rollback, or quorate ctl leftovers keep. " +
			"With the line complete: true, the file removes such settings itself.",
		Command: "quorate ctl leftovers list",
	})
}
