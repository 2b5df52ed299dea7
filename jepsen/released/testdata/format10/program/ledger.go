package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
	"golang.org/x/crypto/ssh"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func useLedger(ctx context.Context, name, contextFile, keyFile, principal string) error {
	config, err := read(contextFile)
	if err != nil {
		return err
	}
	c, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, use := range []func(context.Context, *client.Client, string) error{accounts, steps, documents, access, nodes} {
		if err := use(ctx, c, name); err != nil {
			return err
		}
	}
	return login(ctx, config, keyFile, principal)
}

func read(path string) (client.Config, error) {
	var file struct {
		Cluster, CA, Certificate, Key string
		Addresses                     []string
	}
	b, err := os.ReadFile(path)
	if err == nil {
		err = yaml.Unmarshal(b, &file)
	}
	return client.Config{
		Addresses: file.Addresses, Cluster: file.Cluster, CA: []byte(file.CA),
		Certificate: []byte(file.Certificate), Key: []byte(file.Key),
		Read: client.Seen, Timeout: time.Minute,
	}, err
}

func accounts(ctx context.Context, c *client.Client, name string) error {
	asset := strings.ToUpper(name)
	if _, err := c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: asset, Scale: 3}); err != nil {
		return err
	}
	for path, overdraft := range map[string]string{"/account/" + name + "/a": "10", "/account/" + name + "/b": ""} {
		if _, err := c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: path, Asset: asset, Overdraft: overdraft}); err != nil {
			return err
		}
	}
	pay := func(id, amount string) (*pb.TransferResponse, error) {
		transfer := &pb.Transfer{Id: id, Debit: "/account/" + name + "/a", Credit: "/account/" + name + "/b", Amount: amount}
		return c.Ledger.Transfer(client.WithRequestID(ctx, "request-"+id), &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}})
	}
	first, err := pay(name+"-1", "7.5")
	if err != nil {
		return err
	}
	again, err := pay(name+"-1", "7.5")
	if err != nil {
		return err
	}
	_, refused := pay(name+"-2", "2.501")
	if !errors.Is(refused, fault.Insufficient) || fault.OutcomeOf(refused) != fault.Definite {
		return fmt.Errorf("a transfer without funds: got %v, outcome %s", refused, fault.OutcomeOf(refused))
	}
	if c.Index() < first.Index {
		return fmt.Errorf("the client saw %d, and wrote at %d", c.Index(), first.Index)
	}
	balance, err := c.Ledger.Balance(client.WithRead(ctx, client.Latest), &pb.BalanceRequest{Path: "/account/" + name + "/b"})
	return errors.Join(err, want("the answer to a request sent again", again.Index, first.Index), want("balance", balance.GetBalance(), "7.500"))
}

func steps(ctx context.Context, c *client.Client, name string) error {
	hold := &pb.PlaceHold{Id: name + "-hold", Debit: "/account/" + name + "/b", Credit: "/account/" + name + "/a", Amount: "5", LifetimeSeconds: 3600}
	done, err := c.Ledger.Op(ctx, &pb.OpRequest{Steps: []*pb.Step{
		{Step: &pb.Step_Hold{Hold: hold}},
		{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{Id: name + "-capture", Hold: name + "-hold", Amount: "2", Final: true}}},
	}})
	if err != nil {
		return err
	}
	held, err := c.Ledger.Hold(ctx, &pb.HoldRequest{Id: name + "-hold"})
	return errors.Join(err, want("steps", len(done.Results), 2), want("captured", held.GetCaptured(), "2.000"), want("released", held.GetReleased(), "3.000"))
}

func documents(ctx context.Context, c *client.Client, name string) error {
	cheque := &pb.WriteCheque{Id: name + "-cheque", Account: "/account/" + name + "/b", Recipient: "/user/" + name, Resource: "a run", Ceiling: "1", LifetimeSeconds: 3600}
	recipient := &pb.Change_Create{Create: &pb.CreateNode{Path: "/user/" + name, Parents: true}}
	if _, err := c.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{{Change: recipient}}}); err != nil {
		return err
	}
	if _, err := c.Ledger.Op(ctx, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_WriteCheque{WriteCheque: cheque}}}}); err != nil {
		return err
	}
	signed, err := c.Ledger.Document(ctx, &pb.DocumentRequest{Id: name + "-cheque"})
	if err != nil {
		return err
	}
	keys, err := c.Ledger.DocumentKeys(ctx, &pb.DocumentKeysRequest{})
	if err != nil {
		return err
	}
	var verifiers []string
	for _, key := range keys.Keys {
		verifiers = append(verifiers, key.Verifier)
	}
	d, err := client.OpenDocument([]byte(signed.Note), verifiers...)
	if err != nil {
		return err
	}
	return errors.Join(want("hash", d.Hash, signed.Hash), want("resource", d.Value("resource"), "a run"), want("type", d.Type, "cheque"))
}

func access(ctx context.Context, c *client.Client, name string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	events, err := c.Acl.Watch(ctx, &pb.WatchRequest{After: c.Index()})
	if err != nil {
		return err
	}
	made, err := c.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/data/" + name, Parents: true}}}}})
	if err != nil {
		return err
	}
	for {
		seen, err := events.Recv()
		if err != nil {
			return err
		}
		for _, e := range seen.Events {
			if e.Path == "/data/"+name {
				return errors.Join(want("event", e.What, "created"), want("its index", e.Index, made.Index))
			}
		}
	}
}

func nodes(ctx context.Context, c *client.Client, _ string) error {
	status, err := c.Cluster.Status(client.WithRead(ctx, client.Any), &pb.StatusRequest{})
	if err != nil {
		return err
	}
	for _, n := range status.Nodes {
		one := pb.NewClusterClient(c.Node(n.Address))
		answer, err := one.Status(ctx, &pb.StatusRequest{})
		if err := errors.Join(err, want("who answers", answer.GetNode(), n.Id)); err != nil {
			return err
		}
	}
	return nil
}

// login proves who the principal is by its ssh key, and calls with the credential.
func login(ctx context.Context, config client.Config, keyFile, principal string) error {
	b, err := os.ReadFile(keyFile)
	if err != nil {
		return err
	}
	key, err := ssh.ParsePrivateKey(b)
	if err != nil {
		return err
	}
	config.Certificate, config.Key = nil, nil
	stranger, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer stranger.Close()
	request := &pb.LoginRequest{Principal: principal, Unix: time.Now().Unix(), Nonce: make([]byte, 16), PublicKey: key.PublicKey().Marshal()}
	_, _ = rand.Read(request.Nonce)
	signature, err := key.Sign(rand.Reader, client.LoginStatement(config.Cluster, principal, request.Unix, request.Nonce))
	if err != nil {
		return err
	}
	request.Signature = ssh.Marshal(signature)
	credential, err := stranger.Identity.Login(ctx, request)
	if err != nil {
		return err
	}
	config.Token = credential.Token
	c, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer c.Close()
	who, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
	return errors.Join(err, want("who logged in", who.GetPrincipal(), principal))
}
