package problems

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/base/shelltext"
	"github.com/quorate/quorate/internal/ops/retentionreport"
)

const (
	// These begin the IDs of the problems of a tenant's retention.
	unconfirmedPrefix, cutShortPrefix = "retention/unconfirmed/", "retention/rules/"
	unmatchedPrefix                   = "retention/filters/"
	// maxFindings is how many rules or other findings a problem names.
	maxFindings = 5

	unconfirmedTodo = "If that is a mistake, restore the file's earlier values before the purge. Otherwise confirm the change."
	unmatchedEffect = "The series that they are to keep expire with the others."
	unmatchedTodo   = "Correct their selectors, or remove them."
	cutShortEffect  = "Their results are wrong, and look plausible."
	cutShortTodo    = "Keep the series that they read for longer with a retention filter, or shorten their ranges and offsets."
)

// retentionEffects adds the changes by a file that hide samples, the rules that are cut short, and the long filters
// that match nothing.
func (f *finder) retentionEffects() {
	for _, found := range f.Retentions {
		t := Tenant{ID: found.ID, Name: found.Name}
		if found.Unconfirmed != nil {
			f.add(unconfirmedChange(t, *found.Unconfirmed))
		}
		if len(found.CutRules) > 0 {
			f.add(rulesCutShort(t, found.CutRules))
		}
		if len(found.Unmatched) > 0 {
			f.add(unmatchedFilters(t, found.Unmatched))
		}
	}
}

func unconfirmedChange(t Tenant, u retentionreport.Unconfirmed) Problem {
	p := Problem{
		ID: fmt.Sprintf("%s%d", unconfirmedPrefix, t.ID), Level: Attention, Tenant: t.Name, TenantID: t.ID, Since: u.Changed,
		What:   "A retention from a file hides samples" + ofTenant(t),
		Effect: "What it hides cannot be counted at present.",
		Self:   fmt.Sprintf("The hidden samples are purged after %s.", u.Purge().Format(time.RFC3339)),
		Todo:   fmt.Sprintf("%s For the details, run %s.", unconfirmedTodo, retentionCommand("show", t)),
	}
	if r := u.Report; r != nil {
		p.Effect = "Queries no longer see " + r.Loss() + "." + asSentences(r.Warnings())
	}
	var commands []string
	if u.Own {
		commands = append(commands, retentionCommand("confirm", t))
	}
	for _, policy := range u.Policies {
		commands = append(commands, shelltext.Line("quorate ctl retention confirm", "--policy="+policy))
	}
	p.Command = strings.Join(commands, " && ")
	return p
}

func rulesCutShort(t Tenant, rules []retentionreport.Reader) Problem {
	p := Problem{
		ID: fmt.Sprintf("%s%d", cutShortPrefix, t.ID), Level: Attention, Tenant: t.Name, TenantID: t.ID,
		What: "Rules" + ofTenant(t) + " look back further than the retention", Todo: cutShortTodo, Command: retentionCommand("show", t),
	}
	var texts []string
	for _, r := range rules {
		texts = append(texts, r.String())
	}
	p.Effect = cutShortEffect + asSentences(texts)
	return p
}

func unmatchedFilters(t Tenant, filters []string) Problem {
	var texts []string
	for _, filter := range filters {
		texts = append(texts, fmt.Sprintf("the filter %s keeps nothing", filter))
	}
	return Problem{
		ID: fmt.Sprintf("%s%d", unmatchedPrefix, t.ID), Level: Attention, Tenant: t.Name, TenantID: t.ID,
		What: "Retention filters" + ofTenant(t) + " match no stored series", Effect: unmatchedEffect + asSentences(texts),
		Todo: unmatchedTodo, Command: retentionCommand("show", t),
	}
}

// asSentences returns the first of some warnings as sentences, each after a space.
func asSentences(warnings []string) (text string) {
	for i, w := range warnings {
		if i == maxFindings {
			return text + " There are more."
		}
		if first, size := utf8.DecodeRuneInString(w); w != "" {
			text += " " + string(unicode.ToUpper(first)) + strings.TrimSuffix(w[size:], ".") + "."
		}
	}
	return text
}

func retentionCommand(verb string, t Tenant) string {
	return shelltext.Line("quorate ctl retention "+verb, "--tenant="+t.Name)
}
