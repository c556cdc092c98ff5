// Package clickhousetest gives tests a database on ClickHouse's real engine, behind a proxy that injects faults. Such
// tests have the build tag slow, and use the real clock.
//
// By default, the engine is the package chdb-core from PyPI, behind the HTTP adapter in adapter.py. It ends with the
// test process, even if that is killed. To use a real server, set ANDON_TEST_CLICKHOUSE to a URL such as
// http://default:PASSWORD@127.0.0.1:8123, whose user may create databases and users.
package clickhousetest

import (
	"context"
	"crypto/rand"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/clickhouse"
	"andon/internal/lib/netx"
)

// Grants are the privileges on its database that the manual gives Andon's user.
const Grants = "SELECT, INSERT, CREATE TABLE, ALTER ADD COLUMN, ALTER UPDATE, ALTER DELETE"

// Database is an empty database with its own user and loopback port. Faults affect both URL and Client.
type Database struct {
	*Faults

	// URL is a value for control.requests.store. Its user is named like the database, and has only Grants.
	URL string
	// Password is the password in URL.
	Password string
	// Client has all privileges, so a test can also stop merges or drop tables.
	Client *clickhouse.Client
}

// New creates a database, which is dropped when the test ends.
func New(t testing.TB) *Database {
	t.Helper()
	server, err := findEngine()
	if err != nil {
		t.Fatal(err)
	}
	admin := Connect(t, server.admin.String())
	name := "andon_test_" + strings.ToLower(rand.Text()[:12])
	Exec(t, admin, "CREATE DATABASE "+name)
	t.Cleanup(func() { Exec(t, admin, "DROP DATABASE IF EXISTS "+name+" SYNC", "DROP USER IF EXISTS "+name) })
	Exec(t, admin, "CREATE USER "+name+" IDENTIFIED BY '"+server.password+"'", "GRANT "+Grants+" ON "+name+".* TO "+name)

	faults := newFaults(server.admin)
	proxy := httptest.NewServer(faults)
	t.Cleanup(func() {
		faults.Stop()
		proxy.CloseClientConnections()
		proxy.Close()
	})
	address := url.URL{Scheme: "http", User: server.admin.User, Host: proxy.Listener.Addr().String(), Path: "/" + name}
	client := Connect(t, address.String())
	address.User = url.UserPassword(name, server.password)
	return &Database{Faults: faults, URL: address.String(), Password: server.password, Client: client}
}

// Connect returns a client that is closed when the test ends.
func Connect(t testing.TB, address string) *clickhouse.Client {
	t.Helper()
	client, err := clickhouse.New(clickhouse.Config{URL: address}, netx.Network{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// Exec runs statements that must succeed. It also works during a test's cleanup.
func Exec(t testing.TB, client *clickhouse.Client, statements ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	for _, statement := range statements {
		if err := client.Exec(ctx, clickhouse.Query{SQL: statement}); err != nil {
			t.Fatal(err)
		}
	}
}
