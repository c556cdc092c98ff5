//go:build slow

package main

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
)

// decide-held STATUS FILE PROGRAM ARG…: sends the chat request in FILE, waits until it is held, and runs the program
// with the hold's ID and a reason. The request must then get this status.
func cmdDecideHeld(ts *testscript.TestScript, neg bool, args []string) {
	req, err := http.NewRequest(http.MethodPost, ts.Getenv("GATEWAY")+"/v1/chat/completions", strings.NewReader(ts.ReadFile(args[1])))
	ts.Check(err)
	req.Header.Set("Authorization", "Bearer "+ts.Getenv("KEY"))
	req.Header.Set("Content-Type", "application/json")
	result := make(chan string, 1)
	go func() {
		resp, err := (&http.Client{Timeout: time.Minute}).Do(req)
		if err != nil {
			result <- err.Error()
			return
		}
		resp.Body.Close()
		result <- strconv.Itoa(resp.StatusCode)
	}()

	var id string
	until(ts, func() error {
		list, _ := getJSON(ts, "/holds").(map[string]any)
		holds, _ := list["holds"].([]any)
		if len(holds) != 1 {
			return errors.New("the request is not the only held one")
		}
		id, _ = holds[0].(map[string]any)["id"].(string)
		return nil
	})
	ts.Check(ts.Exec(args[2], slices.Concat(args[3:], []string{id, "--reason", "checked"})...))
	if got := <-result; got != args[0] {
		ts.Fatalf("the held request got %s, want %s", got, args[0])
	}
}
