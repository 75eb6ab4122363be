package intake

import (
	"bytes"
	"cmp"
	"fmt"
	"net/url"
	"strings"
)

// The labels that say where InfluxDB keeps a point.
const (
	// databaseLabel has the name of the database, unless the point has such a tag.
	databaseLabel = "db"
	// otherDatabaseLabel has it then.
	otherDatabaseLabel = "influx_db"
	// policyLabel has the retention policy, unless that is defaultPolicy.
	policyLabel   = "influx_rp"
	defaultPolicy = "autogen"
)

// influxDumpStart is the line above the statements with which a dump begins.
const influxDumpStart = "# DDL"

// influxContext is the database of the next points. A live sender names one for each request. A
// dump of `influx_inspect export` has all databases and retention policies of a server, and the same
// series may be in several of them.
type influxContext struct {
	database, policy []byte
	// dump means that the points are from a dump. labelled means that they get the labels of one.
	dump, labelled bool
	// definitions means that the lines are the statements with which a dump begins.
	definitions bool
}

// influxContextOf returns the context that a request names. `influx -import` sends a dump in many
// requests, with the context as parameters (package importer/v8 of InfluxDB 1).
func influxContextOf(s *stream, query url.Values) influxContext {
	return influxContext{
		database: []byte(cmp.Or(query.Get("db"), query.Get("bucket"))),
		policy:   []byte(query.Get("rp")),
		dump:     strings.HasPrefix(s.request.UserAgent(), "influxDB importer/"),
		labelled: s.config.LabelsLiveInflux == nil || s.config.LabelsLiveInflux(),
	}
}

// take reports whether a line is a comment or a statement of a dump, and follows it.
func (c *influxContext) take(line []byte) bool {
	if line[0] != '#' {
		return c.definitions && bytes.HasPrefix(line, []byte("CREATE "))
	}
	key, value, _ := bytes.Cut(line, []byte{':'})
	switch string(key) {
	case influxDumpStart:
		c.definitions = true
	case "# DML":
		c.definitions = false
	case "# CONTEXT-DATABASE":
		c.database, c.dump = append(c.database[:0], bytes.TrimSpace(value)...), true
	case "# CONTEXT-RETENTION-POLICY":
		c.policy, c.dump = append(c.policy[:0], bytes.TrimSpace(value)...), true
	}
	return true
}

// label adds the labels of the context to the tags of a point.
func (c *influxContext) label(tags *labelSet, hasDatabaseTag bool) error {
	if !hasDatabaseTag {
		tags.add(databaseLabel, view(c.database))
	}
	hasPolicy := len(c.policy) > 0 && string(c.policy) != defaultPolicy
	hasOtherDatabase := hasDatabaseTag && len(c.database) > 0
	addsLabels := c.labelled && (hasPolicy || hasOtherDatabase)
	if !c.dump && !addsLabels {
		return nil
	}
	var scratch [usualLabels]label
	for _, l := range appendDecoded(scratch[:0], tags.encoded) {
		if string(l.name) == otherDatabaseLabel || string(l.name) == policyLabel {
			return fmt.Errorf("tag %q has the name of a label that keeps databases and retention policies apart; rename it", string(l.name))
		}
	}
	if hasOtherDatabase {
		tags.add(otherDatabaseLabel, view(c.database))
	}
	if hasPolicy {
		tags.add(policyLabel, view(c.policy))
	}
	return nil
}
