package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/tsdbshard"
)

const (
	// stallAfter is how long a node may send nothing of a file before another node is
	// asked. It must be longer than the pauses of the sender's throttle.
	stallAfter = 30 * time.Second
	// seedTimeout bounds a request to one node.
	seedTimeout = 10 * time.Second
)

// The points between the steps of a fetch.
const (
	momentPiece    moment = "a piece of a file is fetched"
	momentReceived moment = "a file is fetched and not adopted"
	momentStaged   moment = "a manifest's files are here and it is not installed"
)

var (
	errStalled   = quorate.Errorf(quorate.Unavailable, "it has sent nothing for %v", stallAfter)
	errNoSources = quorate.Errorf(quorate.Unavailable, "no other node has a replica")
)

// fetchFile fetches one file of a set. It asks the given nodes in turn, and then the archive. If one
// fails, the received part is kept, and the next continues after it.
func (m *Manager) fetchFile(ctx context.Context, cfg tsdbshard.Config, f tsdbshard.FileInfo, sources []quorate.NodeID) error {
	select {
	case m.fetchSlots <- struct{}{}:
		defer func() { <-m.fetchSlots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := m.space.Admits(int64(f.Bytes)); err != nil {
		return fmt.Errorf("fetch %s of set %v: %w", f.Name, cfg.Set, diskError{err})
	}
	if m.hasArchive(cfg.Set) {
		sources = append(slices.Clip(sources), theArchive)
	}
	errs := []error{errNoSources}
	for _, source := range sources {
		resumed, err := m.fetchFrom(ctx, cfg, f, source)
		if errors.Is(err, tsdbshard.ErrDamaged) && resumed {
			// The damage may be in the part that was received earlier.
			m.noteFetch(cfg.Set, f, source, err)
			_, err = m.fetchFrom(ctx, cfg, f, source)
		}
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || isDisk(err) {
			return err
		}
		m.noteFetch(cfg.Set, f, source, err)
		errs = append(errs, fmt.Errorf("%s: %w", sourceName(source), err))
	}
	if len(errs) > 1 {
		errs = errs[1:]
	}
	return fmt.Errorf("fetch %s of set %v: %w", f.Name, cfg.Set, errors.Join(errs...))
}

// theArchive stands for the archive among the sources of a file.
var theArchive quorate.NodeID

func sourceName(source quorate.NodeID) string {
	if source == theArchive {
		return "the archive"
	}
	return "node " + source.String()
}

// noteFetch counts and logs that a node did not give a file. A damaged file is logged
// at a higher level, because an operator has to look at that node.
func (m *Manager) noteFetch(set setID, f tsdbshard.FileInfo, source quorate.NodeID, err error) {
	reason, tell := "unavailable", m.logger.Info
	if errors.Is(err, tsdbshard.ErrDamaged) {
		reason, tell = "damaged", m.logger.Error
	}
	m.metrics.fetchFailures.WithLabelValues(reason).Inc()
	tell("file was not fetched", "set", set, "file", f.Name, "from", sourceName(source), "reason", reason, "err", err)
}

// diskError is an error of this node's own disk. Another source does not help.
type diskError struct{ error }

func (e diskError) Unwrap() error { return e.error }

func isDisk(err error) bool {
	var own diskError
	return errors.As(err, &own)
}

// fetchFrom fetches the missing part of a file from one node, verifies the whole file,
// and makes it durable. It reports whether part of the file was here before.
func (m *Manager) fetchFrom(ctx context.Context, cfg tsdbshard.Config, f tsdbshard.FileInfo, source quorate.NodeID) (resumed bool, err error) {
	start := time.Now()
	r, err := tsdbshard.ReceiveFile(cfg, f)
	if err != nil {
		return false, diskError{err}
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	from := r.Offset()
	if from < f.Bytes || f.Bytes == 0 {
		if err := m.receive(ctx, r, f, cfg.Set, source); err != nil {
			return from > 0, err
		}
	}
	if err := r.Finish(ctx); err != nil {
		return from > 0, err
	}
	m.metrics.fetched.Inc()
	m.logger.Info("file fetched", "set", cfg.Set, "file", f.Name, "from", sourceName(source), "bytes", f.Bytes, "resumed_at", from, "took", time.Since(start))
	return from > 0, m.cfg.moment(momentReceived)
}

// receive appends the data that a node sends to the received part of a file.
func (m *Manager) receive(ctx context.Context, r *tsdbshard.FileReceiver, f tsdbshard.FileInfo, set setID, source quorate.NodeID) error {
	if source == theArchive {
		return m.fetchArchived(ctx, r, f, set)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(stallAfter, func() { cancel(errStalled) })
	defer stall.Stop()
	err := m.receivePieces(ctx, r, f, set, source, func() { stall.Reset(stallAfter) })
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return cause
	}
	return err
}

func (m *Manager) receivePieces(ctx context.Context, r *tsdbshard.FileReceiver, f tsdbshard.FileInfo, set setID, source quorate.NodeID, alive func()) error {
	req, err := proto.Marshal(&nodeproto.FileRequest{Set: uint64(set), Name: f.Name, Offset: r.Offset()})
	if err != nil {
		return err
	}
	recv, err := m.cfg.Peers.Stream(ctx, source, methodFile, req)
	if err != nil {
		return err
	}
	first, err := recv()
	if err != nil {
		return unexpected(err)
	}
	size, _, err := readPiece(first)
	if err != nil {
		return err
	}
	if size != f.Bytes {
		return fmt.Errorf("%w: its file has %d bytes, not %d", tsdbshard.ErrDamaged, size, f.Bytes)
	}
	for r.Offset() < f.Bytes {
		element, err := recv()
		if err != nil {
			return unexpected(err)
		}
		_, piece, err := readPiece(element)
		if err != nil {
			return err
		}
		alive()
		if err := m.takePiece(ctx, r, piece); err != nil {
			return err
		}
	}
	return nil
}

// takePiece appends a piece to the received part of a file.
func (m *Manager) takePiece(ctx context.Context, r *tsdbshard.FileReceiver, piece []byte) error {
	if err := m.fetching.WaitN(ctx, len(piece)); err != nil {
		return err
	}
	switch _, err := r.Write(piece); {
	case errors.Is(err, tsdbshard.ErrDamaged):
		return err
	case err != nil:
		return diskError{err}
	}
	m.metrics.fetchedBytes.Add(float64(len(piece)))
	return m.cfg.moment(momentPiece)
}

// unexpected turns a premature end of a stream into an error.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// stage prepares the files that another replica's manifest names. It fetches the
// missing ones. The files that the shard has open are not touched.
func (m *Manager) stage(ctx context.Context, r *replica, payload []byte, sources []quorate.NodeID) error {
	cfg := m.shardConfig(r)
	missing, err := tsdbshard.Stage(cfg, payload)
	if err != nil {
		return err
	}
	for _, f := range missing {
		if err := m.fetchFile(ctx, cfg, f, sources); err != nil {
			return err
		}
	}
	return nil
}

// FetchManifest fetches the files of a manifest that node from is about to install
// here, so that the installation itself is quick. It is used as
// raftset.HostConfig.Fetch.
func (m *Manager) FetchManifest(ctx context.Context, set quorate.ReplicaSetID, id quorate.ReplicaID, from quorate.NodeID, payload []byte) error {
	m.table.mu.Lock()
	r := m.table.replicas[set]
	m.table.mu.Unlock()
	if r == nil || r.id != id || m.cfg.Peers == nil {
		return quorate.Errorf(quorate.Unavailable, "set %v: replica %v is not open here", set, id)
	}
	select {
	case r.staging <- struct{}{}:
		defer func() { <-r.staging }()
	case <-ctx.Done():
		return ctx.Err()
	}
	sources := []quorate.NodeID{from}
	if record := m.cfg.Client.Map().Set(set); record != nil {
		sources = append(sources, m.peers.others(record, from)...)
	}
	if err := m.stage(ctx, r, payload, sources); err != nil {
		return fmt.Errorf("fetch a manifest of set %v: %w", set, err)
	}
	return m.cfg.moment(momentStaged)
}
