//go:build !quick

package clustertest

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

// stallingConn delivers what it reads next a second late, once stall is set.
type stallingConn struct {
	net.Conn
	stall *atomic.Bool
}

func (c stallingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.stall.Swap(false) {
		time.Sleep(time.Second)
	}
	return n, err
}

func TestAWrongPasswordCountsOnceAtABusyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := withPassword(t, 1)
		config := cluster.Config()
		dial := config.Dialer
		var stall atomic.Bool
		config.Dialer = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			if err != nil {
				return nil, err
			}
			return stallingConn{conn, &stall}, nil
		}
		c := cluster.DialConfig(config)
		synctest.Wait()

		stall.Store(true)
		_, err := c.Identity.LoginPassword(t.Context(), &pb.LoginPasswordRequest{Principal: rosa, Password: "not her words at all"})
		if err == nil {
			t.Fatal("a wrong password was accepted")
		}
		status, err := c.Identity.Password(t.Context(), &pb.PasswordRequest{Principal: rosa})
		if err != nil || status.FailedLogins != 1 {
			t.Errorf("got %d failed logins and error %v, want 1", status.GetFailedLogins(), err)
		}
	})
}
