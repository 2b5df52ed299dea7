// Package console is the web console: server-rendered pages that need no JavaScript.
//
// A page calls the API in-process as the logged-in user, so it cannot show or do anything that the
// API would refuse. The session cookie holds a cluster credential, which logging out revokes.
//
// # Source files
//
//   - Routing and layout: web.go, routes.go, menu.go, centre.go, scripts.go.
//   - Helpers for pages: text.go, advice_words.go, paging.go, search.go, person.go, chart.go, curve.go.
//   - Logins and sessions: session.go, login_cookie.go, sso.go, oauth.go, device.go, codes.go,
//     code_repeat.go, terms.go.
//   - The form framework: form*.go, filter*.go, field_refusal.go, person_input.go, transaction.go,
//     warnings.go, correction.go, access_preview.go.
//   - Form definitions: actions*.go, new_account.go, account_edit.go, account_state.go, new_resource.go,
//     currency.go, move_charges.go.
//   - Home page and cluster status: home*.go, health.go, cluster.go.
//   - Users and permissions: me.go, users.go, tree*.go, holders.go, permissions.go, roles.go,
//     review.go, audit*.go.
//   - Projects and quotas: projects.go, project_fields.go, project_department.go, members.go,
//     class.go, invitation.go, project_review.go, claims.go.
//   - Requests for approval: request*.go, pools.go.
//   - Accounts and allocations: accounts.go, allocation*.go, funding.go, payer*.go, standing.go.
//   - Usage and billing: usage*.go, price*.go, spending.go, project_statement.go, statement_csv.go,
//     statement_mail.go, monthly_file.go.
//   - Jobs: job*.go.
//   - Drives: files.go, folder_listing.go, file_preview.go, upload*.go, trash.go, drive_space.go.
//   - Access to files: file_access.go, shares.go, share_recipient.go, drive_grants.go, links.go.
package console
