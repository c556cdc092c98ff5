package postgres

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const defaultKeepAlive = 15 * time.Second

func parseURL(url string) (*pgxpool.Config, error) {
	// The parser's errors can quote the password. So can later errors, if an unescaped character has made a part
	// of the password look like the host or the database.
	_, rest, _ := strings.Cut(url, "://")
	credentials := rest[:max(0, strings.LastIndex(rest, "@"))]
	config, err := pgxpool.ParseConfig(url)
	if err != nil || rest == "" || strings.ContainsAny(credentials, "/?#@") {
		return nil, errors.New("the PostgreSQL URL is not valid; write it as postgres://USER:PASSWORD@HOST:PORT/DATABASE, " +
			"percent-encode characters such as @ and / in its values, and check its options and the certificate files that they name")
	}
	config.MaxConns, config.MaxConnIdleTime, config.MaxConnLifetime = 8, 24*time.Hour, 24*time.Hour
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false } // A retry replaces the extra round trip.
	conn := config.ConnConfig
	conn.ConnectTimeout = cmp.Or(conn.ConnectTimeout, attemptTimeout) // This applies to each host.
	if err := applyClientOptions(&conn.Config); err != nil {
		return nil, fmt.Errorf("the PostgreSQL URL has an option that Andon cannot follow: %w", err)
	}
	conn.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe // PgBouncer can lose named statements.
	conn.RuntimeParams["application_name"] = cmp.Or(conn.RuntimeParams["application_name"], "andon")
	conn.RuntimeParams["client_encoding"], conn.RuntimeParams["standard_conforming_strings"] = "UTF8", "on"
	conn.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {} // The driver would otherwise keep them all.
	conn.OnNotice = recordWarning
	return config, nil
}

// ignoredOptions are those of libpq that change nothing about whom Andon talks to, or how safely.
var ignoredOptions = []string{"fallback_application_name", "tcp_user_timeout", "load_balance_hosts", "sslcompression", "gsslib", "gssdelegation"}

// refusedOptions are those of libpq that the driver lacks, and that would be unsafe to ignore.
var refusedOptions = []string{"hostaddr", "sslcrl", "sslcrldir", "requirepeer", "requiressl"}

// applyClientOptions follows the options that psql knows and the driver does not. The driver would send them to the
// server as settings, and the server would refuse the connection.
func applyClientOptions(conn *pgconn.Config) error {
	options := conn.RuntimeParams
	for _, name := range refusedOptions {
		if options[name] != "" {
			return fmt.Errorf("%s is not supported; remove it, and use sslmode=verify-full to check the server", name)
		}
	}
	if mode := options["gssencmode"]; mode != "" && mode != "disable" && mode != "prefer" {
		return errors.New("GSSAPI encryption is not supported; set gssencmode=disable, and use sslmode=verify-full")
	}
	keepAlive, err := parseKeepAlive(options)
	if err != nil {
		return err
	}
	dialer := &net.Dialer{Timeout: conn.ConnectTimeout, KeepAliveConfig: keepAlive}
	if !keepAlive.Enable {
		dialer.KeepAlive = -1
	}
	conn.DialFunc = dialer.DialContext
	if err := limitTLSVersions(conn); err != nil {
		return err
	}
	maps.DeleteFunc(options, func(name, _ string) bool {
		isFollowed := name == "gssencmode" || strings.HasPrefix(name, "keepalives") || tlsVersionOptions[name] != nil
		return isFollowed || slices.Contains(ignoredOptions, name) || slices.Contains(refusedOptions, name)
	})
	return nil
}

func parseKeepAlive(options map[string]string) (net.KeepAliveConfig, error) {
	numbers := map[string]int{"keepalives": 1, "keepalives_idle": 0, "keepalives_interval": 0, "keepalives_count": 0}
	for name := range numbers {
		if options[name] == "" {
			continue
		}
		n, err := strconv.ParseUint(options[name], 10, 15)
		if err != nil {
			return net.KeepAliveConfig{}, fmt.Errorf("%s must be a whole number from 0 to 32767", name)
		}
		numbers[name] = int(n)
	}
	return net.KeepAliveConfig{
		Enable:   numbers["keepalives"] != 0,
		Idle:     cmp.Or(time.Duration(numbers["keepalives_idle"])*time.Second, defaultKeepAlive),
		Interval: cmp.Or(time.Duration(numbers["keepalives_interval"])*time.Second, defaultKeepAlive),
		Count:    numbers["keepalives_count"],
	}, nil
}

var tlsVersionOptions = map[string]func(*tls.Config, uint16){
	"ssl_min_protocol_version": func(c *tls.Config, version uint16) { c.MinVersion = max(version, tls.VersionTLS12) },
	"ssl_max_protocol_version": func(c *tls.Config, version uint16) { c.MaxVersion = version },
}

func limitTLSVersions(conn *pgconn.Config) error {
	versions := map[string]uint16{"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13}
	configs := []*tls.Config{conn.TLSConfig}
	for _, fallback := range conn.Fallbacks {
		configs = append(configs, fallback.TLSConfig)
	}
	for name, apply := range tlsVersionOptions {
		text := conn.RuntimeParams[name]
		if text == "" {
			continue
		}
		version, known := versions[strings.ToLower(text)]
		if !known {
			return fmt.Errorf("%s must be TLSv1.2 or TLSv1.3", name)
		}
		for _, config := range configs {
			if config != nil {
				apply(config, version)
			}
		}
	}
	return nil
}
