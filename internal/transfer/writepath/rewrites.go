package writepath

// RewritesHeader says that the tenant's own settings may store a series under other labels than it was sent
// with, or drop samples without an error. Answers to remote writes with quorate.ImportHeader have it, so that
// an import knows that it may not read back what it has sent. Its value names the settings, with commas between them.
const RewritesHeader = "X-Quorate-Rewrites"
