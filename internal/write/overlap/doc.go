// Package overlap keeps an import from mixing its samples with those that a series already has.
//
// Two scrapers of a target read a counter at different moments, and a sample has the time at which its scrape
// began. So a slow scrape sees a later value than the other scraper's next one. In a mixture of both, the counter
// falls, and PromQL counts its whole value again.
//
// A Rule finds the samples that would cause such a mixture. A Guard applies it in the write path, where a series
// has its final labels, and compares the values at equal times too.
//
// # Invariants
//
//  1. Stored samples always stay. The import only fills their gaps.
//  2. Samples of one sender complete each other, whichever of them were stored first.
//  3. A repeated import changes nothing, and gets the same answer.
//  4. No delta is left out for its neighbours, since each one counts.
package overlap
