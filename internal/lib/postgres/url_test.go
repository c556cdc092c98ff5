package postgres

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestOpen_AcceptsTheOptionsOfPsql(t *testing.T) {
	t.Parallel()
	connect(t, newSchema(t)+"&gssencmode=disable&keepalives=1&keepalives_idle=30&keepalives_interval=10&keepalives_count=5"+
		"&tcp_user_timeout=5000&fallback_application_name=psql&load_balance_hosts=disable&sslcompression=0&ssl_min_protocol_version=TLSv1.2")
}

func TestParseURL_FollowsKeepAlivesAndTLSVersions(t *testing.T) {
	t.Parallel()
	got := must(parseKeepAlive(map[string]string{"keepalives_idle": "30", "keepalives_count": "5"}))
	if want := (net.KeepAliveConfig{Enable: true, Idle: 30 * time.Second, Interval: defaultKeepAlive, Count: 5}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if must(parseKeepAlive(map[string]string{"keepalives": "0"})).Enable {
		t.Error("keepalives=0 leaves them on")
	}
	conn := must(parseURL("postgres://andon@one,two/andon?sslmode=require&ssl_min_protocol_version=TLSv1.3")).ConnConfig
	if conn.TLSConfig.MinVersion != tls.VersionTLS13 || conn.Fallbacks[0].TLSConfig.MinVersion != tls.VersionTLS13 {
		t.Error("a host accepts an older version of TLS")
	}
}

func TestExplainError_PrefersTheAttemptThatPassedTheLogin(t *testing.T) {
	t.Parallel()
	login := &pgconn.PgError{Code: "28000", Message: "no pg_hba.conf entry"}
	option := &pgconn.PgError{Code: "42704", Message: "unrecognized configuration parameter"}
	for _, attempts := range []error{errors.Join(login, option), errors.Join(option, login)} {
		text := explainError(fmt.Errorf("failed to connect: %w", attempts)).Error()
		if strings.Contains(text, "pg_hba") || !strings.Contains(text, option.Message) {
			t.Error(text)
		}
	}
}
