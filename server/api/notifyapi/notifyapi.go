// Package notifyapi configures the destinations of notifications, and sends the queued messages from
// the leader.
package notifyapi

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/secrets"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// Limits of settings, in bytes.
const (
	maxSetting = 2048
	maxCA      = 64 << 10
)

// passwordOwner binds the sealed SMTP password to its use.
const passwordOwner = "the mail server"

type api struct {
	pb.UnimplementedNotifyServer
	server  *rpc.Server
	keyring *secrets.Keyring
	// consoleURL returns "" if the node has no console.
	consoleURL func() string
	// deliveries runs the sending tasks. It needs no retry delay, because the state machine pauses a failing
	// destination.
	deliveries *rpc.Tasks
}

// New returns the service of notifications.
func New(consoleURL func() string, server *rpc.Server, keyring *secrets.Keyring) rpc.Service {
	a := &api{server: server, keyring: keyring, consoleURL: consoleURL, deliveries: server.NewTasks("notification", 0)}
	return rpc.Service{
		Register:    func(to grpc.ServiceRegistrar) { pb.RegisterNotifyServer(to, a) },
		InsideCalls: []string{pb.Notify_PutMailServer_FullMethodName, pb.Notify_PutWebhook_FullMethodName},
		Lead:        func() func(context.Context) { return a.dispatch },
		Collectors:  []prometheus.Collector{metrics{server}},
	}
}

// requireOperator refuses other callers before anything is validated, sealed or sent for them.
func (a *api) requireOperator(ctx context.Context) error {
	// Any read checks that the caller's credential is still valid.
	if _, err := rpc.Read(ctx, a.server, notify.Centre, &pb.CentreRequest{}); err != nil {
		return err
	}
	caller := call.Of(ctx).Caller
	return notify.CheckOperator(&caller)
}

// PutMailServer validates the settings and seals the password.
func (a *api) PutMailServer(ctx context.Context, req *pb.PutMailServerRequest) (*pb.PutMailServerResponse, error) {
	if err := a.requireOperator(ctx); err != nil {
		return nil, err
	}
	if err := checkMailServer(req); err != nil {
		return nil, err
	}
	record := &statev1.RecordMailServerRequest{
		Address: req.Address, From: req.From, Tls: req.Tls, Ca: req.Ca, Username: req.Username, Events: req.Events, Replace: req.Replace,
	}
	if req.Username != "" {
		err := a.keyring.EnsureSeed()
		if err != nil {
			return nil, err
		}
		v := a.server.View(command.Caller{})
		record.SealedPassword, err = a.keyring.SealCredential(v, mailPassword, passwordOwner, req.Password)
		v.Close()
		if err != nil {
			return nil, err
		}
	}
	return rpc.Propose(ctx, a.server, notify.RecordMailServer, record)
}

// PutWebhook validates the settings, and adds the secret to the response.
func (a *api) PutWebhook(ctx context.Context, req *pb.PutWebhookRequest) (*pb.PutWebhookResponse, error) {
	if err := a.requireOperator(ctx); err != nil {
		return nil, err
	}
	if err := checkWebhook(req); err != nil {
		return nil, err
	}
	if err := a.resolveFeedRequest(ctx, req); err != nil {
		return nil, err
	}
	if err := a.keyring.EnsureSeed(); err != nil {
		return nil, err
	}
	res, err := rpc.Propose(ctx, a.server, notify.PutWebhook, req)
	if err != nil {
		return nil, err
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	d, err := notify.FindDestination(v, req.Name)
	if err != nil {
		return nil, err
	}
	secret, err := a.webhookSecret(v, &d)
	return &pb.PutWebhookResponse{Index: res.Index, Secret: "whsec_" + base64.StdEncoding.EncodeToString(secret)}, err
}

func (a *api) webhookSecret(v *command.ReadView, d *notify.Destination) ([]byte, error) {
	return a.keyring.Derive(v, webhookSecrets, fmt.Sprintf("acquired webhook v1 %s %d", d.Name, d.SecretID), 32)
}

// SendTest sends a message at once, outside the queue.
func (a *api) SendTest(ctx context.Context, req *pb.SendTestRequest) (*pb.SendTestResponse, error) {
	if err := a.requireOperator(ctx); err != nil {
		return nil, err
	}
	if err := a.server.RefuseInClone("sending mail and calling webhooks"); err != nil {
		return nil, err
	}
	m := &outgoing{
		id: "msg_" + rand.Text(), time: time.Now(),
		paragraphs: []string{"An administrator sent this to check that mail arrives. You do not need to do anything."},
		event: notify.Event{
			Type: "test", Subject: "Test message from acquired",
			Details: []notify.Detail{{Key: "sent_by", Value: string(call.Of(ctx).Caller.Principal)}},
		},
	}
	s, err := a.prepareTest(req, m)
	if err != nil {
		return nil, err
	}
	defer s.close()
	if err := s.send(ctx, m); err != nil {
		return nil, fault.Conflict.New("the test message to %s failed: %s", req.Name, errorText(err))
	}
	return &pb.SendTestResponse{Id: m.id}, nil
}

// prepareTest addresses a test message, and returns its sender.
func (a *api) prepareTest(req *pb.SendTestRequest, m *outgoing) (sender, error) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	d, err := notify.FindDestination(v, req.Name)
	switch {
	case err != nil:
		return nil, err
	case (d.Name == notify.Mail) != (req.To != ""):
		return nil, fault.Invalid.New("a mail server test requires a recipient, and a webhook test must not have one")
	case strings.HasPrefix(req.To, "/"):
		p, err := identity.ParsePrincipal(req.To)
		if err != nil {
			return nil, err
		}
		if m.name, m.address = notify.ContactOf(v, p, v.Time); m.address == "" {
			return nil, fault.NotFound.New("%s has no e-mail address", p)
		}
	default:
		m.address = req.To
	}
	return a.newSender(v, &d)
}

// tlsConfig returns a configuration that trusts the PEM certificates in ca, or the system's roots if ca is empty.
func tlsConfig(ca []byte) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(ca) == 0 {
		return config, nil
	}
	config.RootCAs = x509.NewCertPool()
	if len(ca) > maxCA || strings.Contains(string(ca), "PRIVATE KEY") || !config.RootCAs.AppendCertsFromPEM(ca) {
		return nil, fault.Invalid.New("the CA must be PEM certificates of at most %d bytes, without a private key", maxCA)
	}
	return config, nil
}
