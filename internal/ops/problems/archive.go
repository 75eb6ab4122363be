package problems

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/archive"
)

// Archive is what a node says about its cluster's archives.
type Archive struct {
	// URL is its setting archive.url.
	URL string `json:"url,omitempty"`
	// Away says why it cannot reach the archive, and OriginAway the same of the one that was restored.
	Away       string `json:"away,omitempty"`
	OriginAway string `json:"origin_away,omitempty"`
	// HidesTenants means that the restored cluster has named tenants, and the node has no multi-tenancy.
	HidesTenants bool `json:"hides_tenants,omitempty"`
	// Rounds is nil unless it writes the points.
	Rounds *archive.Progress `json:"rounds,omitempty"`
}

const (
	// A backup is late after lateRounds rounds, and lateAfter at the earliest.
	lateRounds, lateAfter = 3, 10 * time.Minute
	archiveStatus         = "quorate ctl archive status"
)

// archive adds the problems of backups, cold days and a restore.
func (f *finder) archive() {
	files := archive.Count(f.Map)
	away := f.away("archive/away", "the archive", files.Cold.Sets-min(files.Cold.Sets, files.AtOrigin.Sets), func(a Archive) string { return a.Away })
	if files.AtOrigin.Sets > 0 || f.Map.Cluster.OnHold() {
		f.away("archive/origin", "the archive from which the cluster was restored", max(files.AtOrigin.Sets, 1), func(a Archive) string { return a.OriginAway })
	}
	if f.Map.Cluster.OnHold() {
		f.hold()
		return
	}
	rounds := f.Reports[f.Leader].Archive.Rounds
	if rounds == nil {
		return
	}
	if !away {
		f.lateBackup(rounds, files)
	}
	if rounds.Uncollected != "" {
		f.add(Problem{
			ID: "archive/uncollected", Level: Attention, What: "Old points of the archive are not deleted",
			Effect: "The archive grows. Backups go on.", Self: "It tries again each hour. The reason is: " + rounds.Uncollected,
			Todo: "Remove the cause. If two clusters run on copies of the same disks, stop one.", Command: archiveStatus,
		})
	}
	if missing := rounds.Collection.Missing; missing > 0 {
		f.add(Problem{
			ID: "archive/missing", Level: Attention, What: fmt.Sprintf("The archive has lost %d objects", missing), Since: rounds.Collected,
			Effect: "Points that need them cannot be restored whole.", Self: "What the nodes still have is uploaded again.",
			Todo: "Find out what deletes objects, such as an expiry rule. Put them back if the bucket keeps versions.", Command: "quorate archive verify " + f.Reports[f.Leader].Archive.URL,
		})
	}
}

// away adds a problem if nodes cannot reach an archive that alone has so many sets, and reports whether it has.
func (f *finder) away(id, which string, sets int, reason func(Archive) string) bool {
	var nodes []string
	var why string
	for _, n := range f.Map.Nodes() {
		if r := reason(f.Reports[n.ID].Archive); r != "" {
			nodes, why = append(nodes, n.ID.Name), cmp.Or(why, n.ID.Name+" says: "+r)
		}
	}
	if len(nodes) == 0 {
		return false
	}
	p := Problem{
		ID: id, Level: Attention, What: fmt.Sprintf("%s cannot reach %s", and(nodes), which), Nodes: nodes,
		Effect: "Writes and queries work, but new samples are not backed up.", Self: "It catches up when the archive is back. " + why,
		Todo: "Remove the cause that the node names. Other keys or another URL need a restart.", Command: archiveStatus,
	}
	if sets > 0 {
		p.Level, p.Effect = Broken, "Queries over days that only the archive has fail, or leave them out with a warning if partial=allow is set."
	}
	f.add(p)
	return true
}

func (f *finder) lateBackup(r *archive.Progress, files archive.Census) {
	failing := r.Error != "" || len(r.Failures) > 0
	since := r.Through
	if since.IsZero() {
		since = r.Since
	}
	// A store that refuses the first writes is named at once.
	if f.Now.Sub(since) < max(lateAfter, lateRounds*r.Every) && (r.Point > 0 || r.Error == "" || f.Now.Sub(r.Since) < silentAfter) {
		return
	}
	p := Problem{
		ID: "archive/late", Level: Mending, What: "The archive has no complete point yet", Since: since, Effect: "A restore would lack samples.",
		Self: fmt.Sprintf("Uploads go on: %d of %d sealed sets are there.", files.Archived.Sets, files.Archived.Sets+files.Waiting.Sets),
		Todo: "Nothing, as long as the number rises.", Command: archiveStatus,
	}
	if !r.Through.IsZero() {
		p.What, p.Effect = "The archive is behind", "A restore would lack writes from "+r.Through.UTC().Format(time.RFC3339)+" on."
	}
	if failing || files.Waiting.Sets == 0 {
		p.Level, p.Todo = Attention, "Remove the cause, and start the nodes that do not answer."
		p.Self = "It tries again in each round. The reason is: " + cmp.Or(r.Error, strings.Join(r.Failures, "; "), "sets have no leader, or their uploads are slow")
	}
	f.add(p)
}

func (f *finder) hold() {
	origin := f.Map.Cluster.Origin
	p := Problem{
		ID: "restore/hold", Level: Attention, What: "The restored cluster is on hold", Since: time.UnixMilli(f.Map.Cluster.Created),
		Effect: "Writes and queries work. Backups, retention, purges, rules and forwarders wait.",
		Todo:   "Check the samples, and the retention of each policy and tenant. Unless this is a drill, end the hold.", Command: "quorate ctl restore finish",
	}
	if f.Reports[f.Self].Archive.HidesTenants {
		p.Effect += " The samples of named tenants cannot be queried, since multi_tenancy.enabled is off."
	}
	if len(origin.Notes) > 0 {
		p.Effect += " Note that " + strings.Join(origin.Notes, "; ") + "."
	}
	f.add(p)
}
