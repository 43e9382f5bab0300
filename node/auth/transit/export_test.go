package transit

import (
	"net/http"
	"time"
)

func (c *Client) SetClock(now func() time.Time) { c.now = now }

func (c *Client) SetTimeout(d time.Duration) { c.timeout = d }

func (c *Client) SetRetryDelay(d time.Duration) { c.retryDelay = d }

// Settle waits for the running login or renewal.
func (c *Client) Settle() { c.background.Wait() }

func (c *Client) HTTP() *http.Client { return c.http }
