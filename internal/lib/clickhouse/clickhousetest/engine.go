package clickhousetest

import (
	"bytes"
	"crypto/rand"
	_ "embed"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"andon/internal/lib/clickhouse"
)

const (
	// serverVariable names a real server to use instead of the embedded engine.
	serverVariable = "ANDON_TEST_CLICKHOUSE"
	// engineVersion is the version of chdb-core, the package in which ClickHouse's makers publish its engine.
	engineVersion = "26.12.0"
)

// adapter is the Python program that gives the embedded engine an HTTP interface.
//
//go:embed adapter.py
var adapter string

// engine is the ClickHouse that all tests of this process share.
type engine struct {
	admin    url.URL   // has the credentials of a user who may create databases and users
	password string    // of the users that tests create
	stdin    io.Writer // The adapter ends when this pipe closes, so the pipe must not be garbage collected.
}

// findEngine returns the shared engine, and starts it on the first call.
var findEngine = sync.OnceValues(func() (*engine, error) {
	password := "Pw1-" + rand.Text()
	server := os.Getenv(serverVariable)
	if server == "" {
		return startEngine(password)
	}
	admin, err := url.Parse(server)
	if err == nil {
		admin.Path = "/default"
		err = clickhouse.Config{URL: admin.String()}.Check()
	}
	if err != nil {
		return nil, fmt.Errorf("%s must be a URL such as http://default:PASSWORD@127.0.0.1:8123", serverVariable)
	}
	return &engine{admin: *admin, password: password}, nil
})

// startEngine runs the adapter on a loopback port.
func startEngine(password string) (*engine, error) {
	folder, err := installEngine()
	if err != nil {
		return nil, err
	}
	var stderr bytes.Buffer
	command := exec.Command("python3", "-c", adapter)
	// A time zone other than UTC exposes statements that depend on the server's.
	command.Env = append(os.Environ(), "PYTHONPATH="+folder, "TZ=Asia/Tokyo")
	command.Stderr = &stderr
	stdin, err := command.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	fmt.Fprintln(stdin, password)
	var port int
	if _, err := fmt.Fscanln(stdout, &port); err != nil {
		stdin.Close()
		exit := command.Wait()
		return nil, fmt.Errorf("the engine in %s did not start: %v\n%s", folder, exit, &stderr)
	}
	admin := url.URL{Scheme: "http", User: url.UserPassword("default", password), Host: fmt.Sprint("127.0.0.1:", port), Path: "/default"}
	return &engine{admin: admin, password: password, stdin: stdin}, nil
}

// installEngine returns the folder of chdb-core in the user's cache, and installs it from PyPI if it is missing.
func installEngine() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	folder := filepath.Join(cache, "andon", "chdb-core-"+engineVersion)
	if _, err := os.Stat(folder); err == nil {
		return folder, nil
	}
	unfinished := folder + "." + rand.Text()
	defer os.RemoveAll(unfinished)
	// The package needs its dependencies only for data frames.
	output, err := exec.Command("python3", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-deps",
		"--only-binary=:all:", "--target", unfinished, "chdb-core=="+engineVersion).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("cannot install ClickHouse's engine: %w. Install Python with pip, or set %s to the URL of a server\n%s", err, serverVariable, output)
	}
	renameErr := os.Rename(unfinished, folder)
	if _, err := os.Stat(folder); err != nil { // The rename also fails if another test program was faster.
		return "", renameErr
	}
	return folder, nil
}
