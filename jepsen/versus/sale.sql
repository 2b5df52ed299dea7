-- The sale in PostgreSQL. Only a project's row is shared between sales, and each function locks it last.
-- The revenue is the sum of the usage rows, because a balance would be a row that all sales wait for.
-- There are no foreign keys, which would lock the rows that they refer to.

create table service (id int primary key, price bigint not null);
create table project (
	id int primary key,
	archived boolean not null default false,
	budget bigint not null,
	reserved bigint not null default 0,
	spent bigint not null default 0
) with (fillfactor = 50);
create table member (project int, person int, primary key (project, person));
create table access_key (
	id text primary key,
	secret_hash bytea not null,
	person int not null,
	project int not null,
	service int not null,
	expires timestamptz not null
);
create table sale (
	id bigint generated always as identity primary key,
	service int not null,
	person int not null,
	order_id text not null,
	project int not null,
	access_key text not null,
	price bigint not null,
	reserved bigint not null,
	expires timestamptz not null,
	finished boolean not null default false,
	unique (service, person, order_id)
) with (fillfactor = 80);
create table usage (
	sale bigint primary key,
	at timestamptz not null,
	project int not null,
	person int not null,
	service int not null,
	tokens bigint not null,
	cost bigint not null
);
create index on usage (project, at);
create table audit (
	id bigint generated always as identity primary key,
	at timestamptz not null,
	service int not null,
	action text not null,
	sale bigint not null,
	amount bigint not null
);

create function reserve(seller int, key_id text, secret text, new_order text, at_most bigint, out sale_id bigint, out held bigint)
language plpgsql as $$
declare
	buyer record;
begin
	select k.person, k.project, s.price into buyer
	from access_key k
	join member m on (m.project, m.person) = (k.project, k.person)
	join service s on s.id = k.service
	where k.id = key_id and k.secret_hash = sha256(convert_to(secret, 'UTF8')) and k.service = seller and k.expires > now();
	if not found then
		raise 'the key is invalid, or its user is no member of the project';
	end if;
	held := at_most * buyer.price;

	insert into sale (service, person, order_id, project, access_key, price, reserved, expires)
	values (seller, buyer.person, new_order, buyer.project, key_id, buyer.price, held, now() + interval '10 minutes')
	returning id into sale_id;
	insert into audit (at, service, action, sale, amount) values (now(), seller, 'reserve', sale_id, held);

	update project set reserved = reserved + held where id = buyer.project and not archived and spent + reserved + held <= budget;
	if not found then
		raise 'the project is archived, or lacks the funds';
	end if;
end $$;

create function finish(seller int, sale_id bigint, used bigint, out paid bigint)
language plpgsql as $$
declare
	sold sale;
begin
	update sale set finished = true where id = sale_id and service = seller and not finished returning * into sold;
	if not found then
		raise 'the sale is not open';
	end if;
	paid := used * sold.price;

	insert into usage values (sale_id, now(), sold.project, sold.person, seller, used, paid);
	insert into audit (at, service, action, sale, amount) values (now(), seller, 'finish', sale_id, paid);

	update project set reserved = reserved - sold.reserved, spent = spent + paid where id = sold.project;
end $$;

-- Person n is the member of project n, and has the key "key-n" with the secret "secret-n".
create procedure create_customers(projects int, funds bigint)
language sql as $$
	insert into service values (1, 1);
	insert into project (id, budget) select n, funds from generate_series(0, projects - 1) n;
	insert into member select id, id from project;
	insert into access_key select 'key-' || id, sha256(convert_to('secret-' || id, 'UTF8')), id, id, 1, now() + interval '1 year' from project;
$$;
