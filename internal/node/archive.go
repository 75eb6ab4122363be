package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/internal/archive/backup"
	"github.com/quorate/quorate/internal/archive/mount"
	"github.com/quorate/quorate/internal/archive/store"
	"github.com/quorate/quorate/internal/archive/takeback"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/problems"
	"github.com/quorate/quorate/metasvc"
)

// archiveCacheName is the file in the data directory with the cache of the archive.
const archiveCacheName = "archive.cache"

// opener returns a function that opens stores with an options file.
func (o Options) opener(optionsFile string) archive.Opener {
	open := o.OpenStore
	if open == nil {
		open = store.Open
	}
	return func(at store.Location) (store.Store, error) { return open(at, optionsFile) }
}

// openMount returns the node's access to its cluster's archive, and to the origin of a restore.
func (n *Node) openMount(ctx context.Context) (*mount.Mount, error) {
	s := &n.settings
	return mount.New(ctx, mount.Config{
		URL: s.Archive.URL, Open: n.options.opener(s.Archive.OptionsFile), OriginURL: s.Restore.From, OpenOrigin: n.options.opener(s.OriginOptionsFile()),
		Cluster: n.member.identity.Cluster, Map: n.meta.Client.Map,
		CacheFile: filepath.Join(s.DataDir, archiveCacheName), CacheBytes: int64(s.Archive.CacheBytes),
		Spare:  func() int64 { return n.disk.freeBeyond(max(s.Storage.MinFreeBytes, s.Storage.LowSpaceBytes)) },
		Logger: n.logger, Registerer: n.options.Registry,
	})
}

// openBackups starts this node's part of the backup. It ends with the context. The taker of forks
// runs later, since it needs the handlers.
func (n *Node) openBackups(ctx context.Context) (err error) {
	n.taker = takeback.New(takeback.Config{
		Mount: n.mount, Client: n.meta.Client, Leads: func() bool { _, leads := n.meta.Leadership(); return leads },
		Writes:       http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { n.handlers.Load().writes.ServeHTTP(w, r) }),
		TenantHeader: n.settings.MultiTenancy.Header, Scratch: n.settings.DataDir, Now: n.options.Now, Logger: n.logger,
	})
	n.backups, err = backup.New(ctx, backup.Config{
		Self: n.member.identity.Node, Mount: n.mount, Client: n.meta.Client, Replicas: n.replicas, Peers: n.member.port, Leader: n.meta.Leader,
		Workers:    n.workers,
		Leadership: n.meta.Leadership,
		Every:      n.settings.Archive.Every, Keep: n.settings.Archive.Keep, Now: n.options.Now, Logger: n.logger, Registerer: n.options.Registry,
	})
	if err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	n.background.Go(func() { n.backups.Run(ctx) })
	return nil
}

// archiveReport returns what the node says about its archives.
func (n *Node) archiveReport() problems.Archive {
	r := problems.Archive{URL: n.mount.URL(), Rounds: n.backups.Status(), Taking: n.taker.Status()}
	r.HidesTenants = n.meta.Client.Map().Cluster.OnHold() && !n.settings.MultiTenancy.Enabled &&
		slices.ContainsFunc(n.meta.Client.Tenants(), func(t metasvc.Tenant) bool { return t.Name != quorate.AnonymousTenant && t.Deleted == 0 })
	own, origin := n.mount.Away()
	if own != nil {
		r.Away, r.NoMarker = own.Error(), errors.Is(own, mount.ErrNoMarker)
	}
	if origin != nil {
		r.OriginAway = origin.Error()
	}
	return r
}

// CheckStores returns an error if an options file of the settings is invalid. It sends no request.
func CheckStores(s *config.Config) error {
	for _, of := range [][3]string{{"archive", s.Archive.URL, s.Archive.OptionsFile}, {"restore", s.Restore.From, s.OriginOptionsFile()}} {
		if at, err := store.Parse(of[1]); err == nil {
			if _, err := store.Open(at, of[2]); err != nil {
				return fmt.Errorf("%s: %w", of[0], err)
			}
		}
	}
	return nil
}
