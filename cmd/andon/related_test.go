//go:build slow

package main

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestRelatedCallers runs the scripts that find, block and unmask callers with whole programs.
func TestRelatedCallers(t *testing.T) {
	p := scripts(filepath.Join("testdata", "related"))
	p.Cmds["users"], p.Cmds["find"], p.Cmds["printed"] = cmdUsers, cmdFind, cmdPrinted
	testscript.Run(t, p)
}

// users N STATUS GATEWAY USER TEXT [HEADER:VALUE…]: makes one call for each of N users of acme, as
// a proxy would. # in the user and the text stands for the number. REQUEST is the id of the first.
func cmdUsers(ts *testscript.TestScript, neg bool, args []string) {
	n, err := strconv.Atoi(args[0])
	ts.Check(err)
	const atOnce = 8
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: atOnce}}
	defer client.CloseIdleConnections()
	call := func(i int) (id string, err error) {
		numbered := strings.NewReplacer("#", strconv.Itoa(i))
		body := fmt.Sprintf(`{"model":"sim-large","max_tokens":1,"messages":[{"role":"user","content":%q}]}`, numbered.Replace(args[4]))
		req, err := http.NewRequest(http.MethodPost, args[2]+"/v1/chat/completions", strings.NewReader(body))
		if err != nil {
			return "", err
		}
		for _, h := range append([]string{"Content-Type:application/json", "Andon-Org:acme", "Andon-User:" + numbered.Replace(args[3])}, args[5:]...) {
			name, value, _ := strings.Cut(h, ":")
			req.Header.Set(name, value)
		}
		resp, err := client.Do(req)
		if err != nil {
			return "", err
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		if strconv.Itoa(resp.StatusCode) != args[1] {
			err = fmt.Errorf("user %d: %s: %s", i, resp.Status, answer)
		}
		return resp.Header.Get("Andon-Request-Id"), err
	}
	id, err := call(0)
	ts.Check(err)
	ts.Setenv("REQUEST", id)
	var callers sync.WaitGroup
	var failed [atOnce]error
	for at := range atOnce {
		callers.Go(func() {
			for i := 1 + at; i < n && failed[at] == nil; i += atOnce {
				_, failed[at] = call(i)
			}
		})
	}
	callers.Wait()
	for _, err := range failed {
		ts.Check(err)
	}
}

// find VARIABLE PATTERN: sets a variable to what the group of a pattern matches in stdout.
func cmdFind(ts *testscript.TestScript, neg bool, args []string) {
	found := regexp.MustCompile("(?m)" + args[1]).FindStringSubmatch(ts.ReadFile("stdout"))
	if found == nil {
		ts.Fatalf("stdout lacks %s", args[1])
	}
	ts.Setenv(args[0], found[1])
}

// printed VARIABLE: runs the command in a variable with a shell, as a person who copies it does.
func cmdPrinted(ts *testscript.TestScript, neg bool, args []string) {
	ts.Check(ts.Exec("sh", "-c", ts.Getenv(args[0])))
}
