package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// startReceiver starts a real Prometheus that takes remote write, and returns its address.
func startReceiver(t *testing.T) string {
	t.Helper()
	binary, _ := buildPrometheus(t)
	address := testport.FreeAddress(t)
	p := startProcess(t, "prometheus", t.TempDir(), binary, "--config.file="+os.DevNull, "--web.listen-address="+address, "--web.enable-remote-write-receiver")
	p.waitReady(t, "http://"+address+"/-/ready")
	return address
}

// nginxConfig leaves all limits as they are: a body may have 1 MiB. It only makes nginx one
// process that writes to its own folder.
const nginxConfig = `
daemon off; master_process off; pid nginx.pid;
events {}
http {
	access_log access.log;
	client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
	server { listen %s; %s }
}`

// startNginx starts a real nginx with the location of a path. It returns its address and a function
// that counts its responses with a status.
func startNginx(t *testing.T, path, location string) (address string, responses func(status int) int) {
	t.Helper()
	dir, address := t.TempDir(), testport.FreeAddress(t)
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), fmt.Appendf(nil, nginxConfig, address, location), 0o600); err != nil {
		t.Fatal(err)
	}
	startProcess(t, "nginx", dir, "nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr").waitReady(t, "http://"+address+path+"-/ready")
	return address, func(status int) int {
		log, err := os.ReadFile(filepath.Join(dir, "access.log"))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(string(log), fmt.Sprintf(`HTTP/1.1" %d `, status))
	}
}

// After each kill the forwarder repeats samples, from the log or from flushed files. Prometheus
// rejects the requests that have them. One writer has labels that do not compress, so that nginx
// rejects a request as too large if it joins several of its writes. That depends on timing.
func TestAForwarderToPrometheusBehindNginxMissesNothing(t *testing.T) {
	t.Parallel()
	s, prometheus := startServer(t, killSettings), startReceiver(t)
	nginx, responses := startNginx(t, "/", "location / { proxy_pass http://"+prometheus+"; }")
	// Prometheus takes samples of the last hour. These lie in one bucket.
	l := newLoad(s.url("/api/v1/write"), 3, time.Now().Truncate(30*time.Minute), "pear")
	for i, w := range l.writers {
		w.every = time.Duration(i+1) * 50 * time.Millisecond // the writers drift apart
	}
	l.writers[2].width, l.writers[2].padding, l.writers[2].every = 1000, noise, time.Second
	l.during(t, func() { l.awaitRound(t) })
	setForwarder(t, mustPost, s, "pear", "http://"+nginx+"/api/v1/write")

	kills, random := inForm(3, 20), rand.New(rand.NewPCG(1, 2))
	for range kills {
		l.during(t, func() {
			l.awaitRound(t)
			let(t, time.Duration(random.Int64N(int64(inForm(time.Second, 8*time.Second))))) // positions are recorded every 5 s
			s.kill(t)
		})
		s.start(t)
		s.waitReady(t, s.url("/-/ready"))
	}
	// The log is short here, so the forwarder may repeat the whole set. That takes long on a busy
	// machine, and only a forwarder that has stopped sending is too late.
	requests := func() int { return responses(http.StatusNoContent) + responses(http.StatusBadRequest) }
	found := l.check(t, "http://"+prometheus)
	for found.lost > 0 {
		before := requests()
		testwait.Until(t, "the forwarder to go on", every(time.Second, func() error {
			if found = l.check(t, "http://"+prometheus); found.lost > 0 && requests() == before {
				return fmt.Errorf("%d samples are missing in Prometheus", found.lost)
			}
			return nil
		}))
	}
	found.report(t)
	acked, _, _ := l.count()
	tooLarge := responses(http.StatusRequestEntityTooLarge)
	t.Logf("%d kills, %d samples acknowledged, %d in Prometheus, %d missing; %d requests had repeated samples, %d were too large",
		kills, acked, found.samples, found.lost, responses(http.StatusBadRequest), tooLarge)
}

// Prometheus is down from before midnight until after it. If it then got a series' samples of the
// new day first, it would reject the rest of the old day.
func TestAForwarderToPrometheusMissesNothingOfAnOutageAcrossMidnight(t *testing.T) {
	t.Parallel()
	prometheus := startReceiver(t) // first, because an empty day may be sealed while Prometheus is built
	s := startServer(t, killSettings)
	var down atomic.Bool
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: prometheus})
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			http.Error(w, "down", http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(endpoint.Close)
	const ticksBefore = 200
	l := newLoad(s.url("/api/v1/write"), 1, midnight().Add(-ticksBefore*tickMillis*time.Millisecond), "pear")
	l.writers[0].every = 50 * time.Millisecond
	awaitAll := func() {
		testwait.Until(t, "all samples in Prometheus", every(time.Second, func() error {
			if found := l.check(t, "http://"+prometheus); found.lost > 0 {
				return fmt.Errorf("%d are missing", found.lost)
			}
			return nil
		}))
	}
	l.during(t, func() { l.awaitRound(t) })
	setForwarder(t, mustPost, s, "pear", endpoint.URL+"/api/v1/write")
	awaitAll()

	down.Store(true)
	l.during(t, func() {
		testwait.For(t, "samples of the new day", func() bool {
			acked, _, _ := l.count()
			return acked > (ticksBefore+20)*seriesPerWriter
		})
	})
	down.Store(false)
	awaitAll()
	found := l.check(t, "http://"+prometheus)
	found.report(t)
}

// noise returns 1600 bytes that differ from series to series.
func noise(series int) string {
	random := rand.New(rand.NewPCG(uint64(series), 0))
	var text []byte
	for range 100 {
		text = fmt.Appendf(text, "%016x", random.Uint64())
	}
	return string(text)
}
