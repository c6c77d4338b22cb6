\getenv password SHOP_PASSWORD
CREATE ROLE shop LOGIN PASSWORD :'password' IN ROLE pg_read_all_stats;
CREATE DATABASE stock OWNER shop;
\connect stock
SET ROLE shop;
\ir tables.psql
RESET ROLE;

\getenv password BILLING_PASSWORD
CREATE ROLE billing LOGIN PASSWORD :'password' IN ROLE pg_read_all_stats;
CREATE DATABASE accounts OWNER billing;
\connect accounts
SET ROLE billing;
\ir tables.psql
CREATE TABLE receipts (id uuid PRIMARY KEY);
RESET ROLE;
