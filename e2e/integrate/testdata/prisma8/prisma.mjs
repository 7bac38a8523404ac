// The ORM's commands of the prisma CLI. The whole CLI is much larger, and needs a newer Node.js.
import { runOrmBin } from "@prisma/orm-toolchain/cli";

await runOrmBin();
