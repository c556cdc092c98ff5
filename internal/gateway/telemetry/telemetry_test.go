package telemetry

import (
	"bytes"
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/lib/sink"
)

func TestReadContext_IgnoresMalformedHeaders(t *testing.T) {
	t.Parallel()
	const ids = "-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-"
	for header, flags := range map[string]string{"00" + ids + "01": "01", "00" + ids + "00": "00", "01" + ids + "fd-later": "01"} {
		if c := ReadContext(http.Header{ParentHeader: {header}}); c.Traceparent() != "00"+ids+flags {
			t.Errorf("%s is read as %s", header, c.Traceparent())
		}
	}
	for _, values := range [][]string{
		nil, {""}, {"00-1-2-3"}, {"00" + ids + "01", "00" + ids + "01"},
		{"ff" + ids + "01"}, {"00" + ids + "01-more"}, {"01" + ids + "01x"}, {"00" + ids + "0g"},
		{"00" + strings.ToUpper(ids) + "01"}, {"00" + strings.ReplaceAll(ids, "-", "_") + "01"},
		{"00-00000000000000000000000000000000-b7ad6b7169203331-01"},
		{"00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01"},
	} {
		if c := ReadContext(http.Header{ParentHeader: values, StateHeader: {"acme=1"}}); c.TraceID != [16]byte{} || c.State != nil {
			t.Errorf("%q is read as %+v", values, c)
		}
	}
}

func newRequest(id string) Request { return Request{ID: id} }

func TestAccessLog_FollowsRotation(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "access.log")
	w, err := OpenAccessLog(path)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close(t.Context())
	for _, step := range []struct {
		id     string
		rotate func() error
	}{
		{"first", func() error { return nil }},
		{"renamed", func() error { return os.Rename(path, path+".1") }},
		{"truncated", func() error { return os.Truncate(path, 0) }},
		{"removed", func() error { return os.Remove(path) }},
	} {
		if err := step.rotate(); err != nil {
			t.Fatal(err)
		}
		lost, err := w.Write([]Request{newRequest(step.id)})
		text, _ := os.ReadFile(path)
		if lost != 0 || err != nil || !bytes.HasPrefix(text, []byte(`{"id":"`+step.id)) || bytes.Count(text, []byte("\n")) != 1 {
			t.Errorf("%s: lost %d, error %v, text %q", step.id, lost, err, text)
		}
	}
}

func TestSink_FullDiskIsCountedAndLoggedOnce(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("this system has no /dev/full")
	}
	w, err := OpenAccessLog("/dev/full")
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	s := NewSink("access_log", slog.New(slog.NewTextHandler(&log, nil)))
	s.Start(w)
	for range 1000 {
		s.Add(new(newRequest("r-1")))
	}
	s.Close(t.Context())
	if s.CountDropped() != 1000 || strings.Count(log.String(), "\n") != 1 {
		t.Errorf("%d dropped, log: %s", s.CountDropped(), &log)
	}
}

func TestSink_BlockedPipeBlocksNeitherAddNorClose(t *testing.T) {
	t.Parallel()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	defer reader.Close()
	s := NewSink("access_log", slog.New(slog.DiscardHandler))
	s.Start(&accessLog{file: writer})
	r := newRequest(strings.Repeat("r", 10<<10)) // One batch is larger than the pipe's buffer.
	for range 3 * sink.QueueSize {
		s.Add(&r)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	s.Close(ended)
	if s.CountDropped() < sink.QueueSize {
		t.Errorf("only %d lines are counted as dropped", s.CountDropped())
	}
}
