package main

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// The size of the small installation.
const (
	smallKeys        = 100
	smallCorrections = 10
	smallIncidents   = 5
	smallRequests    = 2000

	senders = 32
)

// installation is a running "andon dev".
type installation struct {
	program, dir string
	process      *exec.Cmd
	client       *http.Client // It is logged in to the console.
	requestID    string

	Control string `json:"control"`
	Gateway string `json:"gateway"`
	Token   string `json:"operator_token"`
	Login   string `json:"console"`
}

// startInstallation starts an installation that is factor times as large as the small one.
func startInstallation(ctx context.Context, program string, factor int) (*installation, error) {
	dir, err := os.MkdirTemp("", "andon-sweep-")
	if err != nil {
		return nil, err
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		return nil, err
	}
	in := &installation{program: program, dir: dir}
	in.client = &http.Client{Jar: jar, Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: senders}}
	const anyPort = "127.0.0.1:0"
	in.process = exec.CommandContext(ctx, program, "dev", "--data", dir, "--set", "control.pprof=true",
		"--control-listen", anyPort, "--gateway-listen", anyPort, "--gateway-admin", anyPort, "--sim-listen", anyPort)
	if err := in.process.Start(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	if err := in.fill(ctx, factor); err != nil {
		in.stop()
		return nil, err
	}
	return in, nil
}

func (in *installation) stop() {
	_ = in.process.Process.Kill() // It may have ended already.
	_ = in.process.Wait()
	_ = os.RemoveAll(in.dir)
}

// connect waits until the installation has published its addresses, and logs in.
func (in *installation) connect(ctx context.Context) error {
	for range 300 {
		data, err := os.ReadFile(filepath.Join(in.dir, "dev.json"))
		if err == nil && json.Unmarshal(data, in) == nil {
			_, _, err = in.send(ctx, http.MethodGet, in.Login, "", "")
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
	return errors.New("andon dev did not start within 30 seconds")
}

func (in *installation) fill(ctx context.Context, factor int) error {
	if err := in.connect(ctx); err != nil {
		return err
	}
	orgs := 10 * factor
	secrets := make([]string, smallKeys*factor)
	err := repeat(len(secrets), func(i int) error {
		var key struct {
			Secret string `json:"secret"`
		}
		body, err := in.post(ctx, "/keys", fmt.Sprintf(`{"org":"acme-%d"}`, i%orgs))
		if err != nil {
			return err
		}
		err = json.Unmarshal(body, &key)
		secrets[i] = key.Secret
		return err
	})
	if err != nil {
		return err
	}
	// Gateways apply changes in order, so they have all keys once they enforce this one.
	if _, err := in.post(ctx, "/keys?wait=30s", `{"org":"globex"}`); err != nil {
		return err
	}
	if err := in.sendTraffic(ctx, secrets, smallRequests*factor); err != nil {
		return err
	}
	err = repeat(smallIncidents*factor, func(i int) error {
		_, err := in.post(ctx, "/incidents", fmt.Sprintf(`{"title":"Problem %d","subject":{"models":["sim-large"]}}`, i))
		return err
	})
	if err != nil {
		return err
	}
	err = repeat(smallCorrections*factor, func(i int) error {
		const block = `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme-%d"],"users":["user-%[1]d"]},"reason":"Abuse"}`
		_, err := in.post(ctx, "/corrections", fmt.Sprintf(block, i))
		return err
	})
	if err != nil {
		return err
	}
	return in.awaitRest(ctx)
}

var processorTime = regexp.MustCompile(`(?m)^process_cpu_seconds_total (\S+)`)

// awaitRest waits until Andon has examined the new corrections, which a real installation gets over months.
func (in *installation) awaitRest(ctx context.Context) error {
	const interval, restingShare = 3 * time.Second, 0.3
	var before float64
	for range 100 {
		metrics, _, err := in.send(ctx, http.MethodGet, in.Control+"/metrics", "", "")
		match := processorTime.FindSubmatch(metrics)
		if match == nil {
			return cmp.Or(err, errors.New("the control plane does not report its processor time"))
		}
		used, err := strconv.ParseFloat(string(match[1]), 64)
		if err != nil || before > 0 && used-before < restingShare*interval.Seconds() {
			return err
		}
		before = used
		time.Sleep(interval)
	}
	return errors.New("the installation is still busy after five minutes")
}

func (in *installation) sendTraffic(ctx context.Context, secrets []string, requests int) error {
	return repeat(requests, func(i int) error {
		const chat = `{"model":%q,"user":"user-%d","max_tokens":1,"messages":[{"role":"user","content":"Question %d"}]}`
		model := []string{"sim-large", "sim-small", "sim-small"}[i%3]
		address := in.Gateway + "/v1/chat/completions"
		_, header, err := in.send(ctx, http.MethodPost, address, secrets[i%len(secrets)], fmt.Sprintf(chat, model, i%len(secrets), i))
		if i == requests-1 {
			in.requestID = header.Get("Andon-Request-Id")
		}
		return err
	})
}

// repeat calls do for each number below n, with several senders at once.
func repeat(n int, do func(i int) error) error {
	var next atomic.Int64
	var group errgroup.Group
	for range senders {
		group.Go(func() error {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if err := do(i); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

func (in *installation) post(ctx context.Context, path, body string) ([]byte, error) {
	response, _, err := in.send(ctx, http.MethodPost, in.Control+"/api/v1"+path, in.Token, body)
	if err != nil {
		return nil, fmt.Errorf("POST %s: %w: %.300s", path, err, response)
	}
	return response, nil
}

// send returns the body and the header of a response. A status other than success is an error.
func (in *installation) send(ctx context.Context, method, address, token, body string) ([]byte, http.Header, error) {
	r, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := in.client.Do(r)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	if strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		return nil, nil, errors.New("a stream")
	}
	data, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		err = cmp.Or(err, fmt.Errorf("status %d", response.StatusCode))
	}
	return data, response.Header, err
}
