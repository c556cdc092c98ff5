package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"andon/internal/gateway/pricetable"
	"andon/internal/lib/bounded"
)

// PublicPricesURL is the address of LiteLLM's newest price table.
const PublicPricesURL = pricetable.PublicURL

// The limits of a download.
const (
	downloadTimeout = 2 * time.Minute
	maxRedirects    = 10
)

// Prices is a price table that has been checked for one configuration.
type Prices struct {
	Data     []byte   // as it was read
	Count    int      // of the models with a price
	Unpriced []string // the configuration's models that get no price
}

// IsURL reports whether the source of a price table is a URL and not a file.
func IsURL(source string) bool { return strings.Contains(source, "://") }

// LoadPrices reads a price table from a file or a URL, and looks up the file's models in it.
func (f *File) LoadPrices(ctx context.Context, source string) (*Prices, error) {
	data, err := readPriceTable(ctx, source)
	if err != nil {
		return nil, err
	}
	table, err := pricetable.Parse(data, f.Upstreams)
	if err != nil {
		return nil, fmt.Errorf("cannot use the price table: %w", err)
	}
	prices := &Prices{Data: data, Count: table.CountPrices()}
	for _, m := range f.Models {
		if table.Find(m.Upstream, cmp.Or(m.UpstreamModel, m.Name)) == nil {
			prices.Unpriced = append(prices.Unpriced, m.Name)
		}
	}
	return prices, nil
}

func readPriceTable(ctx context.Context, source string) ([]byte, error) {
	if !IsURL(source) {
		data, err := bounded.ReadFile(source, pricetable.MaxFileSize)
		if err != nil {
			return nil, fmt.Errorf("cannot read the price table: %w", err)
		}
		return data, nil
	}
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	data, err := download(ctx, source)
	if failed, hasURL := errors.AsType[*url.Error](err); hasURL {
		err = failed.Err // The URL may contain a token.
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("the server did not send it within %.0f minutes", downloadTimeout.Minutes())
	}
	if err != nil {
		return nil, fmt.Errorf("cannot download the price table: %w", err)
	}
	return data, nil
}

func download(ctx context.Context, address string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	if request.URL.Scheme != "https" && request.URL.Scheme != "http" {
		return nil, errors.New("the URL must begin with https:// or http://")
	}
	client := http.Client{CheckRedirect: checkRedirect}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server returned status %d", response.StatusCode)
	}
	return bounded.ReadAll("the response", response.Body, pricetable.MaxFileSize)
}

// checkRedirect keeps a download encrypted, because whoever changes the prices also changes what spend limits allow.
func checkRedirect(next *http.Request, earlier []*http.Request) error {
	if len(earlier) > maxRedirects {
		return fmt.Errorf("the server redirected the request more than %d times", maxRedirects)
	}
	if earlier[0].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return errors.New("the server redirected the request from HTTPS to an unencrypted address")
	}
	return nil
}
