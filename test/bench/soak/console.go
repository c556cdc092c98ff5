package soak

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"sync"
	"time"

	"andon/api"
)

// pages are what a console shows, in turn.
var pages = []string{"/", "/corrections", "/incidents", "/triage", "/gateways", "/requests", "/triggers", "/models", "/after-actions", "/ledger", "/plan",
	"/changes", "/holds", "/filings", "/peers", "/actuators", "/oversight"}

// browser is an open console, with its own connections and cookies.
type browser struct {
	http.Client
	base      string
	measuring *sync.RWMutex // the fleet's
}

func (f *fleet) logIn(ctx context.Context) (*browser, error) {
	link, err := post[api.LoginLink](ctx, f, "/session/link", `{}`)
	if err != nil {
		return nil, err
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		return nil, err
	}
	b := &browser{http.Client{Jar: jar, Transport: f.api.HTTP.Transport.(*http.Transport).Clone()}, f.api.Base, &f.measuring}
	return b, b.read(ctx, http.MethodGet, link.Path, "/")
}

// console logs a browser in, looks at some pages, and logs out.
func (f *fleet) console(ctx context.Context, round int) error {
	b, err := f.logIn(ctx)
	if err != nil {
		return err
	}
	defer b.CloseIdleConnections()
	const pagesEach = 3
	for i := range pagesEach {
		if err := b.look(ctx, pages[(round*pagesEach+i)%len(pages)], min(2*time.Second, f.o.For/pagesEach)); err != nil {
			return err
		}
	}
	return b.read(ctx, http.MethodPost, "/logout", "/login")
}

// look follows the events for a while, as an open page does, and then reads the page. Leaving it drops the
// connection of the events.
func (b *browser) look(ctx context.Context, page string, stay time.Duration) error {
	resp, err := b.ask(ctx, http.MethodGet, "/api/v1/events?beats=true")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	events, leave := bufio.NewScanner(resp.Body), time.Now().Add(stay)
	for events.Scan() {
		if strings.HasPrefix(events.Text(), "data:") && time.Now().After(leave) {
			return b.read(ctx, http.MethodGet, page, page)
		}
	}
	return errors.Join(errors.New("the stream of events has ended"), events.Err())
}

// read reads a page. After all redirections the browser has to be at the path want.
func (b *browser) read(ctx context.Context, method, path, want string) error {
	b.measuring.RLock()
	defer b.measuring.RUnlock()
	resp, err := b.ask(ctx, method, path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if got := resp.Request.URL.Path; got != want {
		return fmt.Errorf("the console shows %s instead of %s", got, want)
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}

func (b *browser) ask(ctx context.Context, method, path string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, b.base+path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Origin", b.base)
	req.Header.Set("Sec-Fetch-Site", "same-origin")
	resp, err := b.Do(req)
	if err == nil && resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		return nil, fmt.Errorf("%s %s: %s", method, resp.Request.URL.Path, resp.Status)
	}
	return resp, err
}
