package cli

import (
	"context"
	"io"
	"io/fs"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func TestAnUnknownCANamesTheFileOfPackages(t *testing.T) {
	t.Parallel()
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	defer s.Close()
	runWith(t, term.Env{Args: []string{"status"}, Lookup: at(s.URL, token)}).want(t, 1, "--ca", "/var/lib/andon/data/ca.crt")
}

func TestPermissionDeniedInTheDataFolderNamesTheFix(t *testing.T) {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	for file, want := range map[string]bool{filepath.Join(data, "ledger.key"): true, data + ".erasures": true, data + "base": false} {
		dev := func(context.Context, *config.Config, io.Writer) error {
			return &fs.PathError{Op: "open", Path: file, Err: fs.ErrPermission}
		}
		r := runWith(t, term.Env{Args: []string{"dev", "--data", data}, Daemons: term.Daemons{Dev: dev}})
		if r.code != 1 || strings.Contains(r.err, "chown -R USER: "+data) != want {
			t.Errorf("%s: %+v", file, r)
		}
	}
}

func TestLedgerCommandsDoNotSuggestEmergencyOrders(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.Close()
		r := f.run(t, "--server", f.URL, "ledger", "verify")
		if r.wantGolden(t, 1); strings.Contains(r.err, "emergency") {
			t.Error(r.err)
		}
		f.run(t, "status").want(t, 1, "emergency")
	})
}

func TestIDsInFlagsAreReadInAnyCase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.run(t, "requests", "--correction", "C-1")
		if sent := f.sent("GET /requests"); len(sent) != 1 || sent[0].query.Get("correction") != "c-1" {
			t.Errorf("%+v", f.seen)
		}
	})
}

func TestABareNounIsRefusedLikeItsList(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /keys", 403, `{"status":403,"code":"forbidden","detail":"needs another role"}`)
		f.run(t, "keys").wantGolden(t, 3)
	})
}

func TestPlanDiffSaysThatTriggersOnlyPropose(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /plan", 200, strings.Replace(version(t, nil), `"version":3`, `"version":3,"proposes_only":true`, 1))
		r := f.run(t, "plan", "diff", exampleFolder(t, "company"))
		if r.wantGolden(t, 0); strings.Contains(r.out, "No changes") {
			t.Error(r.out)
		}
	})
}

func TestSlipsOfNewUsersGetAFittingHint(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.run(t, "start", "sim-large").want(t, 2, "andon lift")
		f.run(t, "block", "org=acme", "--reason", "first", "test").wantGolden(t, 2, "--reason")
		if r := f.run(t, "block", "acme", "--reason", "r"); strings.Contains(r.err, "in quotes") {
			t.Error(r.err)
		}
		if r := f.run(t, "corrections", "suggest", "--help"); strings.Contains(r.out, "--except") {
			t.Error(r.out)
		}
	})
}
