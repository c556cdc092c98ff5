//go:build slow

package main

import (
	"archive/zip"
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"andon/internal/lib/golden"
	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/releases"
	"andon/internal/lib/version"
)

// TestRecordData fills an installation with today's program. With -update, it keeps the result among the recordings
// that test/integration opens, which is a step of each release.
func TestRecordData(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	if golden.Updating() {
		folder = "../../test/integration/testdata/releases"
	}
	name := filepath.Join(folder, strings.TrimSuffix(version.Number, ".0"))
	t.Run("SQLite", func(t *testing.T) {
		recordData(t, "testdata/record/data.txtar", name+"-sqlite.zip", "STORE=sqlite")
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		recordData(t, "testdata/record/data.txtar", name+"-postgresql.zip", "STORE="+pgtest.URL(t), "STORE_KEY="+pgtest.Key)
	})
}

// recordData runs a script that writes an archive. Each variable has the form NAME=VALUE.
func recordData(t *testing.T, script, archive string, variables ...string) {
	archive, err := filepath.Abs(archive)
	if err != nil {
		t.Fatal(err)
	}
	p := scripts("")
	p.Files = []string{script}
	setup := p.Setup
	p.Setup = func(e *testscript.Env) error {
		e.Vars = append(e.Vars, "ARCHIVE="+archive, "STORE_KEY=", "ANDON_GATEWAY_NAME=gw-1")
		e.Vars = append(e.Vars, variables...)
		return setup(e)
	}
	p.Cmds["await-quiet"] = cmdAwaitQuiet
	p.Cmds["save-responses"] = cmdSaveResponses
	p.Cmds["archive"] = cmdArchive
	p.Cmds["find"] = cmdFind
	p.Cmds["reviewer"] = cmdReviewer
	p.Cmds["check-tool"] = cmdCheckTool
	p.Cmds["aliasing"] = cmdAliasing
	p.Cmds["call-often"] = cmdCallOften
	testscript.Run(t, p)
}

// await-quiet: waits until background jobs, such as the delayed update of a notice, add no more entries.
func cmdAwaitQuiet(ts *testscript.TestScript, neg bool, args []string) {
	const quiet = 6 * time.Second
	var last jsontext.Value
	var changed time.Time
	until(ts, func() error {
		var ledger struct {
			Entries jsontext.Value `json:"entries"`
		}
		ts.Check(json.Unmarshal(getJSON(ts, "/ledger"), &ledger))
		if !bytes.Equal(ledger.Entries, last) {
			last, changed = ledger.Entries, time.Now()
		}
		if time.Since(changed) < quiet {
			return fmt.Errorf("the ledger still grows, and has %s entries", last)
		}
		return nil
	})
}

// save-responses ROUTES FILE: saves the response to each GET route that is named in the file ROUTES.
func cmdSaveResponses(ts *testscript.TestScript, neg bool, args []string) {
	responses := map[string]jsontext.Value{}
	for route := range strings.FieldsSeq(ts.ReadFile(args[0])) {
		responses[route] = getJSON(ts, route)
	}
	data, err := json.Marshal(responses, json.Deterministic(true))
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), data, 0o600))
}

func getJSON(ts *testscript.TestScript, route string) jsontext.Value {
	req, err := http.NewRequest(http.MethodGet, ts.Getenv("ANDON_SERVER")+"/api/v1"+route, nil)
	ts.Check(err)
	req.Header.Set("Authorization", "Bearer "+ts.Getenv("ANDON_TOKEN"))
	resp, err := anybody.Do(req)
	ts.Check(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	ts.Check(err)
	if resp.StatusCode != http.StatusOK {
		ts.Fatalf("GET %s: %s: %s", route, resp.Status, body)
	}
	return body
}

// archive VARIABLE…: writes the script's files, its database and some of its variables to the file in ARCHIVE.
func cmdArchive(ts *testscript.TestScript, neg bool, args []string) {
	recording := releases.Recording{At: time.Now().UTC(), Variables: map[string]string{}}
	for _, name := range args {
		recording.Variables[name] = ts.Getenv(name)
	}
	data, err := json.Marshal(recording, json.Deterministic(true))
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(releases.RecordingFile), data, 0o600))
	if ts.Getenv("STORE") != "sqlite" {
		ts.Check(pgtest.Dump(ts.Getenv("STORE"), ts.MkAbs(releases.DumpFile)))
	}
	var archive bytes.Buffer
	writer := zip.NewWriter(&archive)
	ts.Check(writer.AddFS(os.DirFS(ts.MkAbs("."))))
	ts.Check(writer.Close())
	ts.Check(os.WriteFile(ts.Getenv("ARCHIVE"), archive.Bytes(), 0o644))
}
