package ledgerapi

import (
	"context"
	"fmt"
	"net/http"

	"golang.org/x/mod/sumdb/note"

	"acquired/fsm/core/command"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// Document returns a ledger document with the cluster's signature. This node signs it, because the state machine
// holds the text but no plaintext key.
func (a *API) Document(ctx context.Context, req *pb.DocumentRequest) (*pb.DocumentResponse, error) {
	res, err := rpc.Read(ctx, a.server, ledger.Document, req)
	if err != nil || res.Redacted { // a redacted text is not the document, so it is not signed
		return res, err
	}
	signed, err := a.signDocument(res.Text)
	res.Note = signed
	return res, err
}

// RotateDocumentKey requests a new document key, and creates the key before it responds. If creating it fails, the
// request stays in the state, and this leader or the next creates the key as soon as it can.
func (a *API) RotateDocumentKey(ctx context.Context, req *pb.RotateDocumentKeyRequest) (*pb.RotateDocumentKeyResponse, error) {
	if err := a.keyring.CanSeal(); err != nil {
		return nil, err
	}
	result, err := a.server.Submit(ctx, ledger.RotateDocumentKey.Definition, req)
	if err != nil {
		return nil, err
	}
	if result.Err != nil {
		call.SetIndex(ctx, result.Index)
		return nil, result.Err
	}
	problem := a.keyring.CreateMissingKeys()
	v := a.server.View(command.Caller{})
	defer v.Close()
	if ledger.DocumentKeyWanted(v) {
		return nil, call.UnservedBecause(problem, fault.Unknown, "a new document key was requested at index %d, but has not been created yet: %v", result.Index, problem)
	}
	key, _ := ledger.CurrentDocumentKey(v)
	call.SetIndex(ctx, key.ID.Index) // so that the caller's next read sees the new key
	return &pb.RotateDocumentKeyResponse{Index: key.ID.Index, Verifier: key.Verifier}, nil
}

// signDocument signs the text with the cluster's document key, and returns the signed note.
func (a *API) signDocument(text string) (string, error) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	signer, err := a.keyring.DocumentSigner(v)
	if err != nil {
		return "", err
	}
	signed, err := note.Sign(&note.Note{Text: text}, signer)
	if err != nil {
		return "", fmt.Errorf("cannot sign a document: %w", err)
	}
	return string(signed), nil
}

// documentKeys serves the public keys that verify documents, one per line.
func (a *API) documentKeys(w http.ResponseWriter, _ *http.Request) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	for _, verifier := range ledger.ValidVerifiers(v) {
		fmt.Fprintln(w, verifier)
	}
}
