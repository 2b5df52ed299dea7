package service_test

import (
	"context"
	"fmt"
	"log"
	"net/http/httptest"

	"acquired/client"
	"acquired/client/service"
)

// In these examples, llm is service.New(c, "/resource/llm") with a price of 0.01 USD per token.
// authorization is the header that /user/bo sends, whose project has 100.00 USD.
func Example() {
	ctx := context.Background()
	sale, err := llm.Reserve(ctx, service.Order{Authorization: authorization, AtMost: service.Measures{"tokens": 4096}})
	if err != nil {
		log.Fatal(err)
	}
	defer sale.Close()

	// Do the work here.

	paid, err := sale.Finish(ctx, service.Measures{"tokens": 120})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(sale.Project, "paid", paid.Paid, paid.Asset, "for", sale.User)
	// Output: /project/lab paid 1.20 USD for /user/bo
}

func ExampleService_Authenticate() {
	caller, err := llm.Authenticate(context.Background(), authorization)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(caller.User, caller.Project, caller.ReadOnly)
	// Output: /user/bo /project/lab false
}

func ExampleService_Receipt() {
	ctx := context.Background()
	sale, err := llm.Reserve(ctx, service.Order{Authorization: authorization, AtMost: service.Measures{"tokens": 100}})
	if err != nil {
		log.Fatal(err)
	}
	paid, err := sale.Finish(ctx, service.Measures{"tokens": 3})
	if err != nil {
		log.Fatal(err)
	}

	signed, err := llm.Receipt(ctx, paid.ID)
	if err != nil {
		log.Fatal(err)
	}
	receipt, err := client.ReadDocument(signed)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(receipt.Value("user"), "used", receipt.Value("used"), "for", receipt.Value("cost"))
	// Output: /user/bo used 3 tokens for 0.03
}

func ExampleRefuse() {
	w := httptest.NewRecorder()
	_, err := llm.Reserve(context.Background(), service.Order{Authorization: authorization, AtMost: service.Measures{"tokens": 1e6}})
	if err != nil {
		service.Refuse(w, err)
	}
	fmt.Println(w.Result().Status)
	// Output: 402 Payment Required
}
