package postgres

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// hostPreference remembers which server of a URL accepted the last connection. Otherwise a silent server early in
// the list would cost every new connection a timeout, which is longer than a renewal can wait.
type hostPreference struct {
	last atomic.Value // It holds the host and the port, as the URL names them.
}

// reorderHosts changes the configuration of one connection so that it tries that server first.
func (p *hostPreference) reorderHosts(_ context.Context, c *pgx.ConnConfig) error {
	hosts := append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
	first := max(0, slices.IndexFunc(hosts, func(h *pgconn.FallbackConfig) bool { return p.last.Load() == fmt.Sprint(h.Host, ":", h.Port) }))
	hosts = slices.Concat(hosts[first:], hosts[:first])
	c.Host, c.Port, c.TLSConfig, c.Fallbacks = hosts[0].Host, hosts[0].Port, hosts[0].TLSConfig, hosts[1:]

	lookUp, hostsByIP := c.LookupFunc, map[string]string{}
	c.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		ips, err := lookUp(ctx, host)
		for _, ip := range ips {
			hostsByIP[ip] = host
		}
		return ips, err
	}
	c.AfterConnect = func(_ context.Context, conn *pgconn.PgConn) error {
		if ip, port, err := net.SplitHostPort(conn.Conn().RemoteAddr().String()); err == nil {
			p.last.Store(hostsByIP[ip] + ":" + port)
		}
		return nil
	}
	return nil
}
