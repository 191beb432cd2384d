// Makes one call, and prints its error. NEED has the arguments of the Service.

import { Service } from 'qvt';

const { version, ...options } = JSON.parse(process.env.NEED);
try {
  await new Service('orders', version, options).fetch('/');
} catch (error) {
  console.log(`${error.name}: ${error.message}`);
}
