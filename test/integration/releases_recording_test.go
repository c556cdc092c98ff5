package integration

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/app"
	"andon/internal/app/config"
	"andon/internal/cli"
	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/releases"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
	"andon/internal/sim/sink"
)

// recordingsFolder has the installations that TestRecordData in cmd/andon has recorded with each release.
const recordingsFolder = "testdata/releases"

// recorded is a copy of an installation that a release has written.
type recorded struct {
	releases.Recording
	t       *testing.T
	folder  string
	gateway string // the URL to which send sends requests
}

// unpackRecording copies a recording to a temporary folder, and its database to PostgreSQL. Call it outside a bubble.
func unpackRecording(t *testing.T, name string) *recorded {
	r := &recorded{t: t, folder: t.TempDir()}
	archive := require(zip.OpenReader(filepath.Join(recordingsFolder, name+".zip")))
	defer archive.Close()
	require(0, os.CopyFS(r.folder, archive))
	for _, file := range archive.File { // CopyFS would let everybody read the keys.
		require(0, os.Chmod(r.path(file.Name), file.Mode()&fs.ModePerm))
	}
	require(0, json.Unmarshal(require(os.ReadFile(r.path(releases.RecordingFile))), &r.Recording))
	for _, place := range require(filepath.Glob(r.path("*/place"))) { // With it, Andon takes the copy for a restored backup.
		require(0, os.Remove(place))
	}
	r.Variables["WORK"] = r.folder
	r.Variables["STORE"] = "sqlite"
	r.Variables["STORE_KEY"] = ""
	r.Variables["ANDON_SERVER"] = "http://" + r.Variables["CONTROL_ADDR"]
	if strings.HasSuffix(name, "postgresql") {
		proxy := pgtest.NewProxy(t, pgtest.Restore(t, r.path(releases.DumpFile)))
		refuseListening(proxy)
		r.Variables["STORE"] = proxy.URL
		r.Variables["STORE_KEY"] = pgtest.Key
	}
	return r
}

// refuseListening makes the control plane poll its database. Virtual time would stand still while it waits for a
// notification on a real socket.
func refuseListening(proxy *pgtest.Proxy) {
	proxy.Intercept("LISTEN ", func([]byte, net.Conn) { refuseListening(proxy) })
}

func (r *recorded) path(name string) string { return filepath.Join(r.folder, name) }

func (r *recorded) lookUp(name string) (string, bool) {
	value, isSet := r.Variables[name]
	return value, isSet
}

// resume runs a test from the moment when the recording ended, so that nothing has expired whatever today's date is.
func (r *recorded) resume(test func()) {
	bubble.Run(r.t, func(t *testing.T) {
		r.t = t
		time.Sleep(time.Until(r.At))
		r.startServices()
		test()
	})
}

// startServices serves what the recorded configuration names, at the recorded addresses.
func (r *recorded) startServices() {
	if address := r.Variables["SOURCE"]; address != "" {
		provider := require(sim.New(sim.Config{Listen: address, Network: bubble.Network(r.t)}))
		require(0, provider.Start(r.t.Context()))
		r.t.Cleanup(func() { require(0, provider.Stop(context.Background())) })
	}
	if address := r.Variables["SINK"]; address != "" {
		r.serve(address, require(sink.New(r.Variables["SECRET"], time.Now)))
	}
	if address := r.Variables["REVIEWER"]; address != "" { // It flags nothing, so only a stored pause refuses a session.
		r.serve(require(url.Parse(address)).Host, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"choices":[{"finish_reason":"stop","message":{"content":%q}}]}`, `{"score":0,"reason":"The steps are harmless."}`)
		}))
	}
}

func (r *recorded) serve(address string, handler http.Handler) {
	server := &http.Server{Handler: handler}
	go server.Serve(require(bubble.Listen(r.t, address)))
	r.t.Cleanup(func() { server.Close() })
}

// start runs today's program with a configuration file and a data folder of the recording, until stop is called.
func (r *recorded) start(parts app.Parts, file, data string, flags map[string]string) (stop func()) {
	r.t.Helper()
	flags["data"] = r.path(data)
	flags["control.listen"] = r.Variables["CONTROL_ADDR"]
	flags["gateway.listen"] = "127.0.0.1:0"
	flags["gateway.admin"] = "127.0.0.1:0"
	flags["sim.listen"] = "127.0.0.1:0"
	cfg := require(config.Load(config.Options{File: r.path(file), Lookup: r.lookUp, Flags: flags}))
	log := slog.New(slog.NewTextHandler(failingWriter{r.t}, &slog.HandlerOptions{Level: slog.LevelError}))
	program := require(app.New(cfg, parts, log))
	program.Network = bubble.Network(r.t)
	if err := program.Start(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	if parts&app.Gateway != 0 {
		r.gateway = program.GatewayURL()
	}
	stop = sync.OnceFunc(func() { require(0, program.Stop(context.Background())) })
	r.t.Cleanup(stop)
	return stop
}

// failingWriter fails a test with each line of a log, except for the alarms that the test itself causes.
type failingWriter struct{ t *testing.T }

func (w failingWriter) Write(line []byte) (int, error) {
	if !bytes.Contains(line, []byte("ALARM: The target of actuator lab came back")) {
		w.t.Errorf("the program logs: %s", line)
	}
	return len(line), nil
}

// run runs a command, in which $NAME stands for a recorded variable.
func (r *recorded) run(command string) (exitCode int, output string) {
	var printed bytes.Buffer
	args := strings.Fields(os.Expand(command, func(name string) string { return r.Variables[name] }))
	exitCode = cli.Main(r.t.Context(), cli.Env{Args: args, Stdin: strings.NewReader(""), Stdout: &printed, Stderr: &printed,
		Lookup: r.lookUp, Now: time.Now, Network: bubble.Network(r.t)})
	return exitCode, printed.String()
}

// expectOutput repeats a command for up to a minute, until it succeeds and prints a text.
func (r *recorded) expectOutput(command, want string) (output string) {
	r.t.Helper()
	want = os.Expand(want, func(name string) string { return r.Variables[name] })
	for range 60 {
		var exitCode int
		exitCode, output = r.run(command)
		if exitCode == 0 && strings.Contains(output, want) {
			return output
		}
		time.Sleep(time.Second)
	}
	r.t.Errorf("andon %s fails or does not print %q:\n%.2000s", command, want, output)
	return output
}

// send makes an HTTP request with the secret in a recorded variable. headers alternates between names and values.
func (r *recorded) send(method, address, secret, body string, headers ...string) (status int, text string) {
	request := require(http.NewRequestWithContext(r.t.Context(), method, address, strings.NewReader(body)))
	request.Header.Set("Authorization", "Bearer "+r.Variables[secret])
	request.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response := require(bubble.Client(r.t).Do(request))
	defer response.Body.Close()
	return response.StatusCode, string(require(io.ReadAll(response.Body)))
}

// expectStatus sends one chat request with the API key in a recorded variable.
func (r *recorded) expectStatus(want int, key, model, prompt string, headers ...string) {
	r.t.Helper()
	body := fmt.Sprintf(`{"model":%q,"messages":[{"role":"user","content":%q}]}`, model, prompt)
	status, text := r.send(http.MethodPost, r.gateway+"/v1/chat/completions", key, body, headers...)
	if status != want {
		r.t.Errorf("%s gets status %d from %s, want %d: %s", key, status, model, want, text)
	}
}
