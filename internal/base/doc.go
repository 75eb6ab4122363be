// Package base groups small packages that know nothing of samples, tenants or clusters: files
// (durable, statfs), encodings (cursor, structcodec, fastgzip, yamlfile), HTTP and TLS (httpserver, httpclient, httperror, httpform,
// slowclient, tlsfiles), metrics (instruments), texts (counttext, sizetext, shelltext), hash tables (hashindex), time (waiting,
// leaseclock, timetext), and the version. They import no other group.
package base
