package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"time"
)

// errAbsent reports that a program to compare with is not installed.
type errAbsent struct{ program, install string }

func (e errAbsent) Error() string {
	return e.program + " is not installed: " + e.install
}

// absent reports whether err says that something is not installed, which does not fail a run.
func absent(err error) bool { return errors.As(err, new(errAbsent)) }

// find looks for a program on PATH and in the folders where Debian installs servers.
func find(program, install string) (string, error) {
	if path, err := exec.LookPath(program); err == nil {
		return path, nil
	}
	path := filepath.Join("/usr/sbin", program)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	return "", errAbsent{program, install}
}

// contender finds a program to compare with, and remembers it for the last line of the run if it is
// not installed.
func (b *bench) contender(program, install string) (string, error) {
	path, err := find(program, install)
	return path, b.noteAbsent(err)
}

// noteAbsent remembers why a program cannot be compared with, unless err is nil. It returns err.
func (b *bench) noteAbsent(err error) error {
	if err != nil && !slices.Contains(b.notRun, err.Error()) {
		b.notRun = append(b.notRun, err.Error())
	}
	return err
}

// freePort returns a loopback address that is free now.
func freePort() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer l.Close()
	return l.Addr().String(), nil
}

const nginxConf = `daemon off;
worker_processes auto;
pid %[1]s/nginx.pid;
error_log stderr error;
%[4]s
events { worker_connections %[5]d; }
http {
	access_log off;
	client_body_temp_path %[1]s/nginx-body;
	proxy_temp_path %[1]s/nginx-proxy;
	fastcgi_temp_path %[1]s/nginx-fastcgi;
	uwsgi_temp_path %[1]s/nginx-uwsgi;
	scgi_temp_path %[1]s/nginx-scgi;
	keepalive_requests 100000000;
	client_max_body_size 64m;
	client_body_buffer_size 1m;
	upstream provider {
		server %[3]s;
		keepalive 256;
		keepalive_requests 100000000;
	}
	server {
		listen %[2]s ssl http2 backlog=4096;
		ssl_protocols TLSv1.3;
		ssl_certificate ` + certificateFile + `;
		ssl_certificate_key ` + keyFile + `;
		location / {
			proxy_pass https://provider;
			proxy_ssl_protocols TLSv1.3;
			proxy_ssl_verify on;
			proxy_ssl_name localhost;
			proxy_ssl_trusted_certificate ` + certificateFile + `;
			proxy_http_version 1.1;
			proxy_set_header Connection "";
			proxy_buffering off;
			proxy_read_timeout 300s;
		}
	}
}
`

// nginx starts nginx with the settings of a production server: a worker per core, keep-alive
// connections to the provider, and no buffering of answers.
func (b *bench) nginx(provider string) (*target, error) {
	path, err := b.contender("nginx", "apt-get install nginx-light")
	if err != nil {
		return nil, err
	}
	user := ""
	if os.Geteuid() == 0 {
		user = "user root;" // workers need access to the temporary folder
	}
	return b.foreign(nginx, 5*time.Second, func(addr, conf string) (*child, error) {
		text := fmt.Sprintf(nginxConf, b.dir, addr, provider, user, min(b.files-100, 1<<14))
		if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
			return nil, err
		}
		return b.start("nginx", nil, path, "-e", "stderr", "-p", b.dir, "-c", conf)
	})
}

const haproxyConf = `global
	nbthread %[5]d
	maxconn %[4]d
	stats socket %[1]s mode 600 level admin
defaults
	mode http
	timeout connect 5s
	timeout client 300s
	timeout server 300s
	http-reuse always
	option http-no-delay
	option abortonclose
frontend in
	bind %[2]s backlog 4096 ssl crt ` + bundleFile + ` alpn h2,http/1.1
	default_backend provider
backend provider
	server s1 %[3]s ssl verify required ca-file ` + certificateFile + `
`

// haproxy starts HAProxy with a thread for each core and keep-alive connections.
func (b *bench) haproxy(provider string) (*target, error) {
	path, err := b.contender("haproxy", "apt-get install haproxy")
	if err != nil {
		return nil, err
	}
	var socket string
	t, err := b.foreign(haproxy, 5*time.Second, func(addr, conf string) (*child, error) {
		socket = conf + ".sock"
		text := fmt.Sprintf(haproxyConf, socket, addr, provider, (min(b.files, 1<<16)-200)/2, runtime.NumCPU())
		if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
			return nil, err
		}
		return b.start("haproxy", nil, path, "-db", "-f", conf)
	})
	if t != nil {
		t.admin = socket
	}
	return t, err
}

// foreign starts a proxy on a free port and waits until it accepts connections. If the proxy ends
// instead, it tries again twice, since another program may have taken the port.
func (b *bench) foreign(name string, within time.Duration, start func(addr, conf string) (*child, error)) (*target, error) {
	var last error
	for range 3 {
		addr, err := freePort()
		if err != nil {
			return nil, fmt.Errorf("start %s: %w", name, err)
		}
		f, err := os.CreateTemp(b.dir, name+"-*.conf")
		if err != nil {
			return nil, fmt.Errorf("start %s: %w", name, err)
		}
		f.Close()
		c, err := start(addr, f.Name())
		if err != nil {
			return nil, err
		}
		if last = accepts(addr, within, c.exited); last == nil {
			return &target{name: name, addr: addr, child: c}, nil
		}
		c.stop()
		last = fmt.Errorf("start %s: %w: %s", name, last, c.errs.String())
		if !errors.Is(last, errEnded) {
			break
		}
	}
	return nil, last
}

var errEnded = errors.New("it ended at once")

// accepts waits until a program listens on addr.
func accepts(addr string, within time.Duration, exited <-chan struct{}) error {
	deadline := time.Now().Add(within)
	for {
		nc, err := net.Dial("tcp", addr)
		if err == nil {
			return nc.Close()
		}
		if time.Now().After(deadline) {
			return err
		}
		select {
		case <-exited:
			return errEnded
		case <-time.After(within / 1000):
		}
	}
}
