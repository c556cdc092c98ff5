package sessions

import (
	"bufio"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/lib/durable"
	"andon/order"
)

// The graph is stored as lines of JSON, one for each report of a link. They are appended without
// waiting for the disk: gateways repeat the links of active sessions, and those that a correction
// reaches are in the ledger. When the file has grown, it is replaced by the graph.

// line is a link with the time at which it was reported.
type line struct {
	order.SessionLink
	At time.Time `json:"at"`
}

// file is where a graph is stored. Without a name it stores nothing.
type file struct {
	name  string
	lines int // appended since it was last replaced
}

// read adds the stored links to a graph. It skips damaged lines.
func (f *file) read(g *graph) error {
	in, err := os.Open(f.name)
	if f.name == "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer in.Close()
	lines := bufio.NewScanner(in)
	for lines.Scan() {
		var l line
		if f.lines++; json.Unmarshal(lines.Bytes(), &l) == nil && valid(&l.SessionLink) {
			g.add(&l.SessionLink, l.At)
		}
	}
	return lines.Err()
}

// appendLine begins with the line break, so that it also ends a line that a crash has cut short.
func appendLine(data []byte, l *order.SessionLink, at time.Time) []byte {
	text, _ := json.Marshal(line{*l, at}) // its texts were read from JSON
	return append(append(data, '\n'), text...)
}

// add appends links.
func (f *file) add(links []order.SessionLink, at time.Time) error {
	if f.name == "" {
		return nil
	}
	var data []byte
	for i := range links {
		data = appendLine(data, &links[i], at)
	}
	out, err := os.OpenFile(f.name, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	f.lines += len(links)
	_, err = out.Write(data)
	return errors.Join(err, out.Close())
}

// replace makes the file hold these lines alone.
func (f *file) replace(all []line) error {
	if f.lines = 0; f.name == "" {
		return nil
	}
	var data []byte
	for i := range all {
		data = appendLine(data, &all[i].SessionLink, all[i].At)
	}
	return durable.WriteFile(f.name, data, 0o600)
}

// lines returns lines from which the graph can be read again.
func (g *graph) lines() (all []line) {
	for _, n := range g.nodes {
		if !n.called {
			continue
		}
		l := order.SessionLink{Org: n.Org, ID: n.ID, Response: n.response, Key: n.key, Model: n.model}
		if len(n.parents) == 0 || n.first.Before(n.last) {
			all = append(all, line{l, n.last})
		}
		for _, p := range n.parents {
			l.Parent = p.ID
			all = append(all, line{l, n.first})
		}
	}
	return all
}
