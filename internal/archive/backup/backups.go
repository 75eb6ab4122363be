package backup

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/nodeproto"
)

// Create makes a backup that has every write which was acknowledged before the call. It is kept for
// a duration, or with 0 until it is removed. If the context ends first, there may be a backup or not.
func (s *Service) Create(ctx context.Context, name string, keep time.Duration) (archive.Ref, error) {
	if err := archive.CheckBackupName(name); err != nil {
		return archive.Ref{}, err
	}
	if err := s.checkUnused(ctx, name); err != nil {
		return archive.Ref{}, err
	}
	leader := s.cfg.Leader()
	switch leader {
	case quorate.NodeID{}:
		return archive.Ref{}, quorate.Errorf(quorate.Unavailable, "nobody is known to lead the metadata group")
	case s.cfg.Self:
		return s.create(ctx, name, keep)
	}
	var answer nodeproto.AdminResponse
	var text string
	request := &nodeproto.BackupRequest{Name: name, KeepMs: uint64(keep.Milliseconds())} //nolint:gosec // not negative
	if err := nodeproto.Call(request, &answer, func(b []byte) ([]byte, error) { return s.cfg.Peers.Call(ctx, leader, methodBackup, b) }); err != nil {
		return archive.Ref{}, err
	}
	if err := json.Unmarshal(answer.GetJson(), &text); err != nil {
		return archive.Ref{}, err
	}
	return archive.ParseRef(text)
}

func (s *Service) answerBackup(ctx context.Context, _ quorate.NodeID, r *nodeproto.BackupRequest) (*nodeproto.AdminResponse, error) {
	ref, err := s.create(ctx, r.GetName(), time.Duration(r.GetKeepMs())*time.Millisecond) //nolint:gosec // it was a duration
	if err != nil {
		return nil, err
	}
	b, err := json.Marshal(ref.String())
	return &nodeproto.AdminResponse{Json: b}, err
}

// create is Create on the metadata leader.
func (s *Service) create(ctx context.Context, name string, keep time.Duration) (ref archive.Ref, err error) {
	err = inLane(ctx, s.creating, func() (err error) {
		if err := s.checkUnused(ctx, name); err != nil {
			return err
		}
		o := s.complete(ctx)
		if o.err != nil {
			return o.err
		}
		var expires int64
		if keep > 0 {
			expires = s.cfg.Now().Add(keep).UnixMilli()
		}
		ref, err = o.folder.PutBackup(ctx, o.point, name, expires)
		return err
	})
	return ref, err
}

func (s *Service) checkUnused(ctx context.Context, name string) error {
	existing, err := s.Backups(ctx)
	if slices.ContainsFunc(existing, func(r archive.Ref) bool { return r.Backup == name }) {
		return quorate.Errorf(quorate.Invalid, "the backup %q exists; choose another name, or remove it first", name)
	}
	return err
}

// complete runs rounds until a point has every write from before the first of them.
func (s *Service) complete(ctx context.Context) outcome {
	var first int64
	late := quorate.Errorf(quorate.Unavailable, "no backup was made: the metadata leader began no round in time")
	for pause := leadPoll; ; pause = min(2*pause, againAfter) {
		o, ran := s.askRound(ctx)
		if ran && o.err == nil && first == 0 {
			first = o.point.Start
		}
		switch {
		case !ran:
		case o.err != nil || o.point.Ref.Through >= first || len(o.point.Behind) == 0:
			return o
		default:
			why := "their uploads go on"
			if status := s.Status(); status != nil && len(status.Failures) > 0 {
				why = strings.Join(status.Failures, "; ")
			}
			late = quorate.Errorf(quorate.Unavailable, "no backup was made: the archive lacks writes of %d shards of buckets: %s", len(o.point.Behind), why)
		}
		if _, leads := s.cfg.Leadership(); !leads {
			return outcome{err: errDeposed}
		}
		if waiting.For(ctx, pause) != nil {
			return outcome{err: late}
		}
	}
}

// askRound waits for a round that begins after the call. It gives up if none begins soon.
func (s *Service) askRound(ctx context.Context) (o outcome, ran bool) {
	soon, cancel := context.WithTimeout(ctx, roundWait)
	defer cancel()
	result := make(chan outcome, 1)
	select {
	case s.wanted <- result:
	case <-soon.Done():
		return o, false
	}
	select {
	case o = <-result:
		return o, true
	case <-ctx.Done():
		return o, false
	}
}

// Backups lists the backups, the oldest first.
func (s *Service) Backups(ctx context.Context) ([]archive.Ref, error) {
	folder, err := s.cfg.Mount.Own(ctx)
	if err != nil {
		return nil, err
	}
	return folder.Backups(ctx)
}

// Remove deletes a backup. The error is of kind NotFound if there is none with the name.
func (s *Service) Remove(ctx context.Context, name string) error {
	if err := archive.CheckBackupName(name); err != nil {
		return err
	}
	folder, err := s.cfg.Mount.Own(ctx)
	if err != nil {
		return err
	}
	all, err := folder.Backups(ctx)
	if err != nil {
		return err
	}
	if _, err := (archive.Catalog{Backups: all}).Choose(archive.Choice{Backup: name}); err != nil {
		return err
	}
	for _, ref := range all { // two leaders may both have made it
		if ref.Backup == name {
			if err := folder.Remove(ctx, ref); err != nil {
				return err
			}
		}
	}
	return nil
}

// Newest returns the newest point. The error is of kind NotFound if there is none, or no archive.
func (s *Service) Newest(ctx context.Context) (*archive.Point, error) {
	folder, err := s.cfg.Mount.Own(ctx)
	if err != nil {
		return nil, err
	}
	catalog, err := folder.Catalog(ctx)
	if err != nil {
		return nil, err
	}
	return folder.LoadChosen(ctx, catalog, archive.Choice{})
}
