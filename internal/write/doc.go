// Package write groups the way from checked rows to the sets that store them: writer with its routecache,
// deletions (deleter), the rule that joins two scrapers of a series (overlap), and HA pairs (hatracker, haclaim).
package write
